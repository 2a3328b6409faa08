# Each of two switches reboots for an update. Hosts, arrays and users stay connected through the
# other one. This assumes that a switch forwards as soon as its links are up. If yours needs another
# 30 s, for example for spanning tree, add `delay: 30s` to both faults.
experiment: both-switches-are-updated-in-turn
question: Do the VMs ride out rebooting both switches, one after the other?
scenario: redundant-switches
duration: 150s

faults:
  - {name: first, kind: switch_down, at: 10s, lasts: 1m, targets: sw-a}
  - {name: second, kind: switch_down, at: 80s, lasts: 1m, targets: sw-b}

expectations:
  - service_lost_s <= 2s
  - failovers == 0
  - violations == 0
