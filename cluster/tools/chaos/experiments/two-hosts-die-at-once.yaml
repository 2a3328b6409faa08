# Capacity is reserved for one host; the second host's VMs depend on what the other six can spare.
experiment: two-hosts-die-at-once
question: Is there room for my services when two of eight hosts die at once?
scenario: demo
settle: 10s
duration: 100s

clients:
  - {vms: ["web-{:02d}", "db-{:02d}", "batch-{:02d}", "build-{:02d}"], every: 1s}

faults:
  - {name: power-lost, kind: host_crash, at: 10s, lasts: 50s, targets: {role: host, count: 2}}

hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: edge}
  - {name: half of the requests are answered, that: answered_share >= 50%, when: continuous, tolerance: 5s}

expectations:
  - rto_s <= 30s
  - longest_gap_s <= 35s
  - lost_durable_entries == 0
  - given_up == 0
  - violations == 0
