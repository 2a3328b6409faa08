# The datacenter that train.py uses to train consolidator.py. The cluster is small, so that a day takes
# half a second. Use other loads and host counts for testing.
datacenter: training
platform: none  # quick demo timers; without this line, failovers and boots take realistic times

clusters:
  - {name: default, placement: balance, power_management: true}

hosts:
  - name: "server-{:02d}"
    count: 16
    sockets: 2
    cores: 6
    mhz: 2900
    memory: 96GiB
    boot: 4m
    power: [66, 107, 120, 131, 143, 156, 173, 191, 211, 229, 247]

flavours:
  medium: {vcpus: 4, mhz: 2900, memory: 12GiB}

vms:
  - name: "day-{:02d}"
    count: 16
    flavour: medium
    workload: {kind: sine, mean: 40, amplitude: 32, period: 24h, phase: 20h}
  - name: "twice-{:02d}"
    count: 12
    flavour: medium
    workload: {kind: sine, mean: 30, amplitude: 20, period: 12h, phase: 5h}
  - name: "batch-{:02d}"
    count: 12
    flavour: medium
    workload: {kind: bursts, base: 12, peak: 85, mean_gap: 2h, mean_burst: 40m}
