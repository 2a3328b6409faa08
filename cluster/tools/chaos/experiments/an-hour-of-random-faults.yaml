# Hosts, racks, the VRM, arrays, links and guests fail at random, depending on the seed, about once
# a minute. The last few minutes have no faults. Clients send a request every ten seconds.
experiment: an-hour-of-random-faults
question: What is left of my services after an hour of random failures?
scenario: demo
settle: 30s
duration: 1h
look: 10s
random_faults: true

clients:
  - {vms: ["web-{:02d}", "db-{:02d}"], every: 10s}

hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: edge}
  - {name: all hosts are up, that: hosts_normal == 8, when: edge}

expectations:
  - availability >= 80%
  - lost_durable_entries == 0
  - violations == 0
