# In the evening power management empties half of the hosts, over a migration network of 1 Gbit/s.
# Meanwhile the host of a database dies; a random one could be off already. Room for its VMs is
# kept, and hosts on standby can be woken. The fault is timed for the simulated world, where hosts
# are emptied from 97 s on, after four quiet intervals.
experiment: a-host-dies-while-others-are-emptied
question: Does a failure do harm while VMs are moved together for the night?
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
  - {name: all VMs run, that: vms_running_share >= 100%, when: edge}
  - {name: hosts are off at the end, that: hosts_on <= 6, when: end}

expectations:
  - rto_s <= 35s
  - given_up == 0
  - lost_durable_entries == 0
  - violations == 0
