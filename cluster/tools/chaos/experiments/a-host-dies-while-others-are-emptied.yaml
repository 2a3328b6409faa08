# In the evening, power management evacuates half of the hosts over a 1 Gbit/s migration network.
# During that, a database host dies (a randomly chosen host might already be off). Capacity is
# reserved for its VMs, and hosts on standby can be woken. The fault is timed for the simulated
# world, where evacuation starts at 97 s, after four quiet intervals.
experiment: a-host-dies-while-others-are-emptied
question: Does a host failure do any harm while VMs are being consolidated for the night?
scenario: nights
settle: 5s
duration: 12m
look: 10s

heartbeat: {interval: 2s}
clusters:
  - name: default
    admission: {policy: slots, tolerated_hosts: 1}
    drs: {interval: 30s}
    power_management: true
hosts:
  - name: "cna-{:02d}"
    count: 8
    sockets: 2
    cores: 8
    mhz: 2600
    memory: 128GiB
    boot: 4m
    migration_network: 1Gbit/s
    power: [66, 107, 120, 131, 143, 156, 173, 191, 211, 229, 247]
clients:
  - {vms: ["db-{}"], every: 2s}

faults:
  - {name: power-lost, kind: host_crash, at: 101s, lasts: 5m, targets: {host_of: db-1}}

hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: edge}
  - {name: some hosts are powered off, that: hosts_on <= 6, when: end}

expectations:
  - rto_s <= 35s
  - given_up == 0
  - lost_durable_entries == 0
  - violations == 0
