# The disks are inside the hosts. The first host failure stalls all VMs' writes for a few seconds.
# The second costs the pool its quorum, so VMs on healthy hosts wait until a monitor comes back.
experiment: a-pool-loses-two-monitors
question: How are VMs on healthy hosts affected when hosts in their storage pool die?
scenario: hyperconverged
settle: 5s
duration: 150s

faults:
  - {name: first, kind: host_crash, at: 5s, lasts: 2m, targets: cna-03}
  - {name: second, kind: host_crash, at: 45s, lasts: 40s, targets: cna-02}

hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: edge}

expectations:
  - alarms of datastore.blocked == 1
  - rto_s <= 65s  # the repair, a stall, and a boot
  - lost_durable_entries == 0
  - violations == 0
