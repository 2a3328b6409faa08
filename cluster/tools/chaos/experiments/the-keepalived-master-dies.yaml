# The backup misses three advertisements, and takes the floating address long before HA has
# restarted the master. It needs --run-programs.
experiment: the-keepalived-master-dies
question: How long is a floating address unreachable when the host of its master dies?
scenario: keepalived
settle: 2s
duration: 35s

faults:
  - {name: power-lost, kind: host_crash, at: 3s, lasts: 15s, targets: {host_of: lb-1}}

expectations:
  - longest_gap_s of page <= 6s
  - violations == 0
