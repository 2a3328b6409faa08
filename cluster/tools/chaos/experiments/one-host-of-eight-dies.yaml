# One of eight hosts loses power for half a minute; nobody is around to power it on sooner.
experiment: one-host-of-eight-dies
question: What happens to my services when one of eight hosts dies?
scenario: demo
settle: 10s
duration: 100s

clients:
  - {vms: ["web-{:02d}", "db-{:02d}", "batch-{:02d}", "build-{:02d}"], every: 1s}

faults:
  - {name: power-lost, kind: host_crash, at: 10s, lasts: 40s, targets: {role: host, count: 1}}

hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: edge}
  - {name: all hosts are up, that: hosts_normal == 8, when: edge}
  - {name: most requests are answered, that: answered_share >= 75%, when: continuous, tolerance: 5s}

expectations:
  - rto_s <= 25s
  - longest_gap_s <= 30s
  - alarm_s <= 15s
  - lost_durable_entries == 0
  - given_up == 0
  - violations == 0
