# Half of the hosts die, which is more than admission control reserves capacity for. Their VMs'
# memory would only just fit on the others.
experiment: a-rack-loses-power
question: What is left of my services when a whole rack loses power?
scenario: demo
settle: 10s
duration: 100s

clients:
  - {vms: ["web-{:02d}", "db-{:02d}", "batch-{:02d}", "build-{:02d}"], every: 1s}

faults:
  - {name: rack-dark, kind: host_crash, at: 10s, lasts: 50s, targets: {rack: r2}}

hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: edge}
  - {name: databases are running, that: "vms_running_share of db-* >= 100%", when: end}
  - {name: the other rack stays up, that: hosts_normal >= 4, when: continuous}

expectations:
  - longest_gap_s <= 60s
  - lost_durable_entries == 0
  - given_up == 0
  - violations == 0
