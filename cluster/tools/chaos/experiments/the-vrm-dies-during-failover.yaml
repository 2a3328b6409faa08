# The VRM is killed while it is restarting a dead host's VMs, and comes back ten seconds later.
experiment: the-vrm-dies-during-failover
question: Does a failover still complete if the VRM dies in the middle of it?
scenario: demo
settle: 10s
duration: 100s

clients:
  - {vms: ["web-{:02d}", "db-{:02d}", "batch-{:02d}", "build-{:02d}"], every: 1s}

faults:
  - {name: host-lost, kind: host_crash, at: 10s, lasts: 50s, targets: {role: host, count: 1}}
  - {name: vrm-killed, kind: vrm_crash, at: 16.5s, lasts: 10s, targets: vrm}

hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: edge}
  - {name: the VRM is back, that: vrm_up == 1, when: continuous, tolerance: 12s}

expectations:
  - rto_s <= 45s
  - longest_gap_s <= 50s
  - alarm_s of vrm.restarted <= 40s
  - lost_durable_entries == 0
  - given_up == 0
  - violations == 0
