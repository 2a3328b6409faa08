# The link between the two rooms of a stretched cluster is cut. The array keeps running in room A,
# so the VMs in room B cannot write, and HA restarts them in room A. The database elects a new
# leader there.
experiment: the-link-between-rooms-is-cut
question: Do services recover without losing data when the link between two rooms is cut?
scenario: two-rooms
duration: 70s

faults:
  - {name: link-cut, kind: partition, at: 10s, lasts: 40s, targets: ["b-*", san-1-b], peers: ["a-*", san-1-a]}

expectations:
  - service_lost_s of portal <= 5s
  - service_lost_s of imaging <= 25s
  - lost_durable_entries == 0
  - violations == 0
