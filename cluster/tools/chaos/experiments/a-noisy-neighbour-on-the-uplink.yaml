# A backup starts sending as fast as it can, and saturates the uplink that it shares with web
# servers and their database.
experiment: a-noisy-neighbour-on-the-uplink
question: Do my web servers still get their data when a neighbour saturates the uplink?
scenario: demo
settle: 10s
duration: 60s

hosts:
  - {name: "cna-{:02d}", count: 2, cores: 8, mhz: 2600, memory: 64GiB, nics: [{name: eth0, link: 1Gbit/s}]}
networks: {}
vms:
  - {name: "web-{:02d}", count: 4, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 2s}
  - {name: db-01, vcpus: 2, mhz: 2000, memory: 4GiB, boot: 2s}
  - {name: backup-01, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 2s}
traffic:
  - {name: sql, from: "web-{:02d}", to: db-01, port: 5432, every: 200ms, time_limit: 1s}

clients:
  - {vms: ["web-{:02d}"], every: 200ms}

faults:
  - {name: backup-begins, kind: guest_network_hog, at: 10s, lasts: 30s, targets: backup-01, rate: 10Gbit/s}

hypotheses:
  - {name: all data arrives, that: traffic_answered_share >= 100%, when: continuous}
  - {name: it arrives quickly, that: traffic_latency_p95_s <= 200ms, when: continuous, tolerance: 10s}

expectations:
  - traffic_errors == 0
  - "errors of web-* == 0"
  - violations == 0
