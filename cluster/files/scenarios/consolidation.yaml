# Server consolidation: 60 physical servers with one application each. They use 5 to 25 % of their
# CPU, but draw power day and night. As VMs, they can share a few hosts.
#
#   fusion study consolidation --policy static --policy thr-mmt
datacenter: consolidation
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
starts_at: 2026-03-02 00:00
heartbeat: {interval: 10s}
hosts_per_process: 15

clusters:
  - {name: default, placement: balance, power_management: true}

# Power values are for an IBM x3550 M3 with two Xeon X5670 CPUs (SPECpower_ssj2008).
hosts:
  - name: "server-{:02d}"
    count: 60
    sockets: 2
    cores: 6
    mhz: 2900
    memory: 96GiB
    boot: 4m
    power: [66, 107, 120, 131, 143, 156, 173, 191, 211, 229, 247]

flavours:
  application: {vcpus: 4, mhz: 2900, memory: 12GiB}

# A sine wave peaks a quarter of a period after it starts, so a phase of -7h means 13:00.
vms:
  - name: "office-{:02d}"
    count: 30
    flavour: application
    workload: {kind: sine, mean: 35, amplitude: 25, period: 24h, phase: 17h}
  - name: "shop-{:02d}"
    count: 18
    flavour: application
    workload: {kind: sine, mean: 45, amplitude: 15, period: 24h, phase: 10h}
  - name: "batch-{:02d}"
    count: 12
    flavour: application
    workload: {kind: bursts, base: 15, peak: 75, mean_gap: 3h, mean_burst: 45m}
