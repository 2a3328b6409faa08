# Half of the batch jobs max out their vCPUs at the same time; the databases have CPU reservations.
experiment: a-noisy-neighbour
question: Do my databases notice when their neighbours max out the CPU?
scenario: demo
settle: 10s
duration: 100s

clients:
  - {vms: ["web-{:02d}", "db-{:02d}", "batch-{:02d}", "build-{:02d}"], every: 1s}

faults:
  - {name: everybody-computes, kind: load_burst, at: 10s, lasts: 60s, targets: {names: ["batch-*"], share: 50%}, percent: 100}

hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: continuous}
  - {name: databases respond, that: "answered_share of db-* >= 99%", when: continuous}
  - {name: databases respond quickly, that: "latency_p95_s of db-* <= 200ms", when: on-chaos, tolerance: 3s}

expectations:
  - "availability of db-* >= 99.9%"
  - longest_gap_s <= 5s
  - lost_durable_entries == 0
  - violations == 0
