# Defaults of platforms; generated.
fusioncompute:
  drs_interval: 600.0
  misses: 3
none:
  drs_interval: 600.0
  misses: 3
proxmox:
  drs_interval: 600.0
  misses: 3
vsphere:
  drs_interval: 60.0
  misses: 10
