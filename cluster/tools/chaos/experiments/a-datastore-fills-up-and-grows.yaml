# Two databases with thin volumes write 8 MiB a second until their datastore is full and they are
# frozen. An operator adds a device, and they resume. VMs on another datastore aren't affected.
experiment: a-datastore-fills-up-and-grows
question: Do VMs resume without data loss when their full datastore is expanded?
scenario: growth
settle: 10s
duration: 100s

orders:
  - {at: 75s, expand: gold, device: lun-2}

hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: edge}
  - {name: there is free space, that: datastore_used_share <= 50%, when: edge}

expectations:
  - longest_gap_s of db-* >= 10s  # the datastore was full
  - longest_gap_s of db-* <= 35s
  - longest_gap_s of web-* <= 2s
  - alarms of datastore.space == 1
  - lost_entries == 0
  - violations == 0
