# The disks are on the hosts. The first death stalls the writes of all VMs for some seconds. The
# second one takes the quorum of the pool, so that VMs on healthy hosts wait until a monitor returns.
experiment: a-pool-loses-two-monitors
question: What do VMs on healthy hosts notice when hosts of their storage pool die?
scenario: hyperconverged
settle: 5s
duration: 150s

faults:
  - {name: first, kind: host_crash, at: 5s, lasts: 2m, targets: cna-03}
  - {name: second, kind: host_crash, at: 45s, lasts: 40s, targets: cna-02}

hypotheses:
  - {name: all VMs run, that: vms_running_share >= 100%, when: edge}

expectations:
  - alarms of datastore.blocked == 1
  - rto_s <= 65s  # the repair, a stall, and a boot
  - lost_durable_entries == 0
  - violations == 0
