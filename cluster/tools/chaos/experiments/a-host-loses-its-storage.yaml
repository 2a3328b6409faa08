# One host's storage network is cut; the management and service networks are fine.
experiment: a-host-loses-its-storage
question: What happens to VMs when their host loses its path to storage?
scenario: demo
settle: 10s
duration: 100s

clients:
  - {vms: ["web-{:02d}", "db-{:02d}", "batch-{:02d}", "build-{:02d}"], every: 1s}

faults:
  - {name: path-lost, kind: partition, at: 10s, lasts: 40s, targets: {role: host, count: 1}, peers: {role: array}, planes: storage}

hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: edge}
  - {name: the other hosts' clients get responses, that: answered_share >= 75%, when: continuous, tolerance: 5s}

expectations:
  - longest_gap_s <= 60s
  - alarm_s of host.storage-less <= 20s
  - lost_durable_entries == 0
  - violations == 0
