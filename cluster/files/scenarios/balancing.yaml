# Load balancing (DRS): 40 VMs start on 2 of 8 hosts. DRS spreads them out within minutes, then
# follows the daily load: office VMs are busy at noon, shops in the evening, reports at night and
# builds at random, so different hosts run hot every few hours.
#
#   fusion up balancing                              # then: fusion drs show, fusion drs history
#   fusion sim balancing --for 24h                   # the whole day; add --drs off to compare
datacenter: balancing
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
starts_at: 2026-03-02 08:00
heartbeat: {interval: 10s}
hosts_per_process: 4

clusters:
  - name: default
    drs: {interval: 5m}
    rules:
      - {name: databases-apart, kind: keep-apart, vms: [db-1, db-2]}

hosts:
  - {name: "cna-{:02d}", count: 8, sockets: 2, cores: 8, mhz: 2600, memory: 128GiB}

flavours:
  medium: {vcpus: 4, mhz: 2600, memory: 4GiB}
  large: {vcpus: 8, mhz: 2600, memory: 8GiB}

# A sine wave peaks a quarter of a period after it starts, so a phase of 1h means 13:00 here.
vms:
  - name: "office-{:02d}"
    count: 12
    flavour: medium
    initial_host: [cna-01, cna-02]
    workload: {kind: sine, mean: 40, amplitude: 50, period: 24h, phase: 1h}
  - name: "shop-{:02d}"
    count: 10
    flavour: medium
    initial_host: [cna-01, cna-02]
    workload: {kind: sine, mean: 40, amplitude: 50, period: 24h, phase: -6h}
  - name: "report-{}"
    count: 6
    flavour: large
    initial_host: [cna-01, cna-02]
    workload: {kind: sine, mean: 35, amplitude: 60, period: 24h, phase: -12h}
  - name: "build-{}"
    count: 8
    flavour: large
    initial_host: [cna-01, cna-02]
    workload: {kind: bursts, base: 5, peak: 95, mean_gap: 8h, mean_burst: 4h}
  - name: "db-{}"
    count: 4
    flavour: medium
    initial_host: [cna-01, cna-02]
    workload: {kind: constant, percent: 50}

clients:
  - {vms: ["db-{}"], every: 30s}
