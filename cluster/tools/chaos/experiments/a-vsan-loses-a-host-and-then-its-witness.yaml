# A host dies, and the other one gets all the votes, so it also survives losing the witness. Swap
# the two fault times to see the datastore become inaccessible.
experiment: a-vsan-loses-a-host-and-then-its-witness
question: Does the surviving vSAN node keep running if the link to the witness fails later?
scenario: vsan-two-nodes
duration: 15m

faults:
  - {name: host, kind: host_crash, at: 10s, lasts: 7m, targets: esx-2}
  - {name: line, kind: partition, at: 6m, lasts: 1m, targets: arbiter}

expectations:
  - service_lost_s <= 90s
  - lost_durable_entries == 0
  - violations == 0
