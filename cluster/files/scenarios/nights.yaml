# Power management: 8 hosts are busy by day and idle at night, except for an hour of backups.
# Unneeded hosts are evacuated and powered off. They are back on before morning, even though they
# take minutes to boot. The cluster can tolerate a host failure at any time.
#
#   fusion sim nights --for 24h                      # add --power-management off to compare
datacenter: nights
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
starts_at: 2026-03-02 18:00
heartbeat: {interval: 10s}
hosts_per_process: 4

clusters:
  - name: default
    admission: {policy: slots, tolerated_hosts: 1}
    drs: true
    power_management: true

# Power values are for an IBM x3550 M3 with two Xeon X5670 CPUs (SPECpower_ssj2008).
hosts:
  - name: "cna-{:02d}"
    count: 8
    sockets: 2
    cores: 8
    mhz: 2600
    memory: 128GiB
    boot: 4m
    power: [66, 107, 120, 131, 143, 156, 173, 191, 211, 229, 247]

flavours:
  medium: {vcpus: 4, mhz: 2600, memory: 4GiB}

# A sine wave peaks a quarter of a period after it starts, so a phase of 11h means 13:00 here.
vms:
  - name: "office-{:02d}"
    count: 24
    flavour: medium
    workload: {kind: sine, mean: 5, amplitude: 50, period: 24h, phase: 11h}
  - name: "shop-{:02d}"
    count: 10
    flavour: medium
    workload: {kind: sine, mean: 15, amplitude: 25, period: 24h, phase: 6h}
  - name: "db-{}"
    count: 6
    flavour: medium
    workload: {kind: step, levels: [{at: 0s, percent: 10}, {at: 8h, percent: 90}, {at: 9h, percent: 10}]}

clients:
  - {vms: ["db-{}"], every: 30s}
