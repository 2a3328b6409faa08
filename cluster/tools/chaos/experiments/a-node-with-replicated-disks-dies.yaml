# A node dies between two replication runs. After fencing, HA restarts its VM from the latest copy.
experiment: a-node-with-replicated-disks-dies
question: How long is the ERP down when its node dies, and how much of its data is lost?
scenario: replicated-zfs
duration: 7m

faults:
  - {name: node, kind: host_crash, at: 1m, lasts: 3m, targets: pve1}

expectations:
  - service_lost_s of orders <= 3m
  - rpo_s <= 5m
  - violations == 0
