# Everybody comes to work at eight, and 100 desktops boot from one array. They want 2.5 times what it
# serves, so their boots take 75 s instead of 30 s.
experiment: a-boot-storm-at-eight-oclock
question: What do my servers notice when 100 desktops boot from their array?
scenario: boot-storm
settle: 20s
duration: 150s

orders:
  - {at: 20s, start: "desk-*"}

hypotheses:
  - {name: servers run, that: "vms_running_share >= 100%", when: continuous}
  - {name: clients are answered, that: "answered_share >= 100%", when: continuous}
  - {name: clients wait a moment at most, that: "latency_p95_s <= 250ms", when: continuous, tolerance: 3s}
  - {name: clients wait no longer, that: "latency_p95_s <= 50ms", when: edge}
  - {name: all desktops have booted, that: "vms_running of desk-* >= 100", when: end}

expectations:
  - alarms of array.load >= 1
  - longest_gap_s <= 2s
  - lost_durable_entries == 0
  - violations == 0
