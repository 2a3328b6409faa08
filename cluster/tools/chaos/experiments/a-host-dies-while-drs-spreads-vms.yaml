# All 40 VMs start on two hosts, and DRS spreads them out over a 1 Gbit/s migration network. One of
# the two hosts dies halfway through. The fault is timed for the simulated world, where DRS makes
# its first plan half a minute after the start.
experiment: a-host-dies-while-drs-spreads-vms
question: Do DRS and high availability get in each other's way?
scenario: balancing
settle: 5s
duration: 20m
look: 10s

heartbeat: {interval: 2s}
hosts:
  - {name: "cna-{:02d}", count: 8, sockets: 2, cores: 8, mhz: 2600, memory: 128GiB, migration_network: 1Gbit/s}
clients:
  - {vms: ["db-{}", "shop-{:02d}"], every: 2s}

faults:
  - {name: power-lost, kind: host_crash, at: 32s, lasts: 5m, targets: cna-01}

hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: edge}
  - {name: hosts are balanced, that: cpu_distance <= 15%, when: end}

expectations:
  - rto_s <= 35s
  - given_up == 0
  - returns == 0
  - lost_durable_entries == 0
  - violations == 0
