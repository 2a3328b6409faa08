# An array's active node loses its machine and disk while 24 databases are writing to it. The
# standby takes over after the three seconds it promised to wait, before any host's lease expires.
# Once the first node has a new machine and a copy of all data, the second node is lost as well.
experiment: an-array-loses-its-machine
question: Do databases keep every acknowledged entry when their array loses each of its machines in turn?
scenario: paired-array
settle: 20s
duration: 120s

faults:
  - {name: first-lost, kind: array_node_loss, at: 10s, lasts: 30s, targets: san-1-a}
  - {name: second-lost, kind: array_node_loss, at: 70s, lasts: 30s, targets: san-1-b}

hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: continuous}

expectations:
  - lost_durable_entries == 0
  - longest_gap_s <= 8s
  - alarms of vm.held == 0
  - alarms of array.takeover == 2
  - alarm_s of array.alone <= 15s
  - violations == 0
