# The backup misses three advertisements, and claims the floating address long before HA restarts
# the master. Requires --run-programs.
experiment: the-keepalived-master-dies
question: How long is a floating address unreachable when the master's host dies?
scenario: keepalived
settle: 2s
duration: 35s

faults:
  - {name: power-lost, kind: host_crash, at: 3s, lasts: 15s, targets: {host_of: lb-1}}

expectations:
  - longest_gap_s of page <= 6s
  - violations == 0
