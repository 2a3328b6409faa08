# One database on three hosts. A good first file to edit.
platform: fusioncompute  # or vsphere, or proxmox
hosts:
  - {name: "cna-{}", count: 3, cores: 16, mhz: 2600, memory: 128GiB}
vms:
  - {name: db, vcpus: 8, mhz: 2600, memory: 32GiB, boot: 40s}
clients:
  - {vms: db, every: 1s}
