# The database host loses power for a minute.
question: How long is the database down when its host dies?
datacenter: database.yaml
duration: 3m
faults:
  - {kind: host_crash, targets: {host_of: db}, at: 20s, lasts: 1m}
expectations:
  - downtime_s <= 10s
  - lost_durable_entries == 0
