# Everyone arrives at eight, and 100 desktops boot from one array. They demand 2.5 times what it can
# deliver, so they take 75 s to boot instead of 30 s.
experiment: a-boot-storm-at-eight-oclock
question: How are my servers affected when 100 desktops boot from the same array?
scenario: boot-storm
settle: 20s
duration: 150s

orders:
  - {at: 20s, start: "desk-*"}

hypotheses:
  - {name: servers are running, that: "vms_running_share >= 100%", when: continuous}
  - {name: clients get responses, that: "answered_share >= 100%", when: continuous}
  - {name: clients wait only briefly, that: "latency_p95_s <= 250ms", when: continuous, tolerance: 3s}
  - {name: latency is normal, that: "latency_p95_s <= 50ms", when: edge}
  - {name: all desktops have booted, that: "vms_running of desk-* >= 100", when: end}

expectations:
  - alarms of array.load >= 1
  - longest_gap_s <= 2s
  - lost_durable_entries == 0
  - violations == 0
