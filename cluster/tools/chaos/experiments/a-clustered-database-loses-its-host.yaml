# The active VM's host dies. The standby takes over long before HA restarts that VM, which then
# becomes the standby. Later, the new active VM's host hangs until it is too late for it to write.
experiment: a-clustered-database-loses-its-host
question: How long do clients of a clustered database wait when its active host dies?
scenario: clustered-database
settle: 10s
duration: 70s

vms:
  - {name: "db-{}", count: 2, vcpus: 2, mhz: 2000, memory: 4GiB, boot: 5s}
guest_clusters:
  - {name: orders, vms: "db-{}", volume: {size: 100GiB, thin: false}, mode: failover, takeover: 5s}
clients:
  - {guest_cluster: orders, every: 500ms}

faults:
  - {name: power-lost, kind: host_crash, at: 5s, lasts: 30s, targets: {host_of: orders}}
  - {name: frozen, kind: host_hang, at: 40s, lasts: 18s, targets: {host_of: orders}}

hypotheses:
  - {name: the database responds, that: answered_share of orders >= 100%, when: edge}

expectations:
  - longest_gap_s of orders >= 5s
  - longest_gap_s of orders <= 7s
  - lost_entries of orders == 0
  - violations == 0
