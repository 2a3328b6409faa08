# The machine of the active node of an array is lost with its disk while 24 databases write to it.
# The standby takes over after its promise of three seconds, before any lease of a host has ended.
# When the first node has a new machine and a copy of all data, the second one is lost, too.
experiment: an-array-loses-its-machine
question: Do databases keep every acknowledged entry when each machine of their array is lost in turn?
scenario: paired-array
settle: 20s
duration: 120s

faults:
  - {name: first-lost, kind: array_node_loss, at: 10s, lasts: 30s, targets: san-1-a}
  - {name: second-lost, kind: array_node_loss, at: 70s, lasts: 30s, targets: san-1-b}

hypotheses:
  - {name: all VMs run, that: vms_running_share >= 100%, when: continuous}

expectations:
  - lost_durable_entries == 0
  - longest_gap_s <= 8s
  - alarms of vm.held == 0
  - alarms of array.takeover == 2
  - alarm_s of array.alone <= 15s
  - violations == 0
