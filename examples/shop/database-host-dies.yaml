# The shop's database host loses power for a minute.
question: How long do my customers wait when the database host dies?
datacenter: shop.yaml
duration: 3m
faults:
  - {name: host-dies, kind: host_crash, at: 20s, lasts: 1m, targets: {host_of: db}}
hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: edge}
expectations:
  - downtime_s of shop <= 10s
  - lost_durable_entries of db == 0
