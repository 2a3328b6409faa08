# An operator migrates ten VMs while two hosts are dropping one call in ten and duplicating a few.
experiment: ten-migrations-over-a-lossy-network
question: Do live migrations succeed on a lossy network, and do clients notice?
scenario: migration
settle: 10s
duration: 180s

clients:
  - {vms: ["web-{:02d}", "db-{:02d}"], every: 500ms}

faults:
  - {name: bad-cable, kind: lossy_link, at: 5s, lasts: 120s, targets: {role: host, count: 2}, peers: {role: host}, loss: 10%, duplication: 2%}

orders:
  - {at: 10s, migrate: {names: ["web-*", "app-*", "idle-*"], count: 10}, may_fail: true}

hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: continuous, tolerance: 5s}
  - {name: no migration is stuck, that: migrations_running == 0, when: end}

expectations:
  - migrations_moved >= 5
  - migration_downtime_s <= 3s
  - longest_gap_s <= 10s
  - lost_durable_entries == 0
  - violations == 0
