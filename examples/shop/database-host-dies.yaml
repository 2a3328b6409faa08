# The host of the shop's database loses its power for a minute.
question: How long do my customers wait when the host of the database dies?
datacenter: shop.yaml
duration: 2m
faults:
  - {name: host-dies, kind: host_crash, at: 20s, lasts: 1m, targets: {host_of: db}}
hypotheses:
  - {name: all VMs run, that: vms_running_share >= 100%, when: edge}
expectations:
  - downtime_s of shop <= 10s
  - lost_durable_entries of db == 0
