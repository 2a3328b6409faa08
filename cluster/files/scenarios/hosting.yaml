# Hosting provider: customers' VMs share hosts, in priced service tiers. Gold VMs have all their CPU
# reserved, silver VMs half, and bronze VMs get what is left. The bill shows what each tier pays,
# with credits for VMs that got less than promised.
#
#   fusion study hosting --vary hosts=8..12
datacenter: hosting
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
starts_at: 2026-03-02 00:00
heartbeat: {interval: 10s}
hosts_per_process: 6

study:
  pue: 1.5
  prices:
    currency: EUR
    kwh: 0.25
    tiers:
      - {name: gold, vms: "gold-*", vcpu_hour: 0.040, gib_hour: 0.005, level: 99.9%, credit: 50%}
      - {name: silver, vms: "silver-*", vcpu_hour: 0.022, gib_hour: 0.004, level: 99%, credit: 25%}
      - {name: bronze, vms: "bronze-*", vcpu_hour: 0.008, gib_hour: 0.003}

hosts:
  - name: "cna-{:02d}"
    count: 12
    sockets: 2
    cores: 16
    mhz: 2600
    memory: 256GiB
    power: [66, 107, 120, 131, 143, 156, 173, 191, 211, 229, 247]

flavours:
  gold: {vcpus: 4, mhz: 2600, memory: 16GiB}
  silver: {vcpus: 4, mhz: 2600, memory: 12GiB}
  bronze: {vcpus: 4, mhz: 2600, memory: 8GiB}

vms:
  - name: "gold-{:02d}"
    count: 20
    flavour: gold
    cpu: {shares: 8000, reservation: 10400MHz}
    workload: {kind: sine, mean: 45, amplitude: 35, period: 24h, phase: 14h}
  - name: "silver-{:02d}"
    count: 40
    flavour: silver
    cpu: {shares: 4000, reservation: 5200MHz}
    workload: {kind: sine, mean: 50, amplitude: 40, period: 24h, phase: 14h}
  - name: "bronze-{:03d}"
    count: 80
    flavour: bronze
    cpu: {shares: 1000}
    workload: {kind: bursts, base: 20, peak: 100, mean_gap: 2h, mean_burst: 90m}
