# The backup stops receiving advertisements, so it also claims the floating address. Nobody receives
# its announcements, so clients stay with the master. Requires --run-programs.
experiment: the-keepalived-backup-is-cut-off
question: Do clients notice when the backup loses its network?
scenario: keepalived
settle: 2s
duration: 20s

faults:
  - {name: cut, kind: partition, at: 3s, lasts: 12s, targets: {host_of: lb-2}, planes: [service]}

expectations:
  - errors of page == 0
  - violations == 0
