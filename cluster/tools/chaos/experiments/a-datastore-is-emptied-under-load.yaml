# All six volumes of four running VMs move to another array. Clients write every 20 ms (the database
# clients write 12 MiB a second), and wait only while their guest is paused for the last blocks.
experiment: a-datastore-is-emptied-under-load
question: Do clients notice when their VMs' volumes move to another array?
scenario: evacuation
settle: 10s
duration: 30s

orders:
  - {at: 10s, evacuate: gold}

hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: continuous}

expectations:
  - longest_gap_s <= 150ms
  - lost_entries == 0
  - failovers == 0
  - violations == 0

# Real processes also have to wait for a CPU.
live_expectations:
  - longest_gap_s <= 300ms
