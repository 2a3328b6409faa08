# A host is cut off on all planes at the same time. Its leases expire, its VMs are frozen there and
# restarted elsewhere, and nothing is written twice.
experiment: one-host-is-isolated
question: Do two copies of a VM ever write when one host is completely cut off?
scenario: demo
settle: 10s
duration: 100s

clients:
  - {vms: ["web-{:02d}", "db-{:02d}", "batch-{:02d}", "build-{:02d}"], every: 1s}

faults:
  - {name: cut-off, kind: partition, at: 10s, lasts: 50s, targets: {role: host, count: 1}}

hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: edge}
  - {name: the other hosts stay up, that: hosts_normal >= 7, when: continuous}

expectations:
  - rto_s <= 35s
  - longest_gap_s <= 45s
  - alarm_s of host.dead <= 25s
  - lost_durable_entries == 0
  - given_up == 0
  - violations == 0
