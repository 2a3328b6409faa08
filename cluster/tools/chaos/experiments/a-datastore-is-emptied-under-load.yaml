# All six volumes of four running VMs move to another array. Clients write every 20 ms, those of the
# databases 12 MiB a second, and wait only while their guest is paused for the last blocks.
experiment: a-datastore-is-emptied-under-load
question: Do clients notice when the volumes of their VMs move to another array?
scenario: evacuation
settle: 10s
duration: 30s

orders:
  - {at: 10s, evacuate: gold}

hypotheses:
  - {name: all VMs run, that: vms_running_share >= 100%, when: continuous}

expectations:
  - longest_gap_s <= 150ms
  - lost_entries == 0
  - failovers == 0
  - violations == 0

# Real processes also wait for a processor.
live_expectations:
  - longest_gap_s <= 300ms
