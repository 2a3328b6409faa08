# Sizing for virtual desktops (VDI): how many hosts you need for 400 employees who use VMs instead
# of PCs. Each user action takes 100 ms of CPU time, plus any time spent waiting for a CPU.
#
#   fusion study virtual-desktops --vary hosts=10..16
datacenter: virtual-desktops
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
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
