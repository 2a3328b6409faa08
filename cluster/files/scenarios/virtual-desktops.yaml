# Sizing for virtual desktops (VDI): how many hosts 400 employees need who work on VMs in place of
# PCs. What they do takes 100 ms of a processor, and longer if it has to wait for one.
#
#   fusion study virtual-desktops --vary hosts=10..16
datacenter: virtual-desktops
starts_at: 2026-03-02 00:00
heartbeat: {interval: 10s}
hosts_per_process: 7

study:
  operation: 100ms

hosts:
  - name: "cna-{:02d}"
    count: 14
    sockets: 2
    cores: 8
    mhz: 2600
    memory: 256GiB
    power: [66, 107, 120, 131, 143, 156, 173, 191, 211, 229, 247]

flavours:
  desktop: {vcpus: 2, mhz: 2600, memory: 4GiB}

vms:
  - name: "office-{:03d}"
    count: 320
    flavour: desktop
    workload: {kind: sine, mean: 8, amplitude: 10, period: 24h, phase: 17h}
  - name: "engineer-{:02d}"
    count: 80
    flavour: desktop
    workload: {kind: bursts, base: 5, peak: 80, mean_gap: 40m, mean_burst: 10m}
