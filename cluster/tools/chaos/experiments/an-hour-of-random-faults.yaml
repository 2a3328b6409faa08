# Hosts, racks, the VRM, arrays, links and guests fail as the seed brings it, a fault a minute or so;
# the last minutes are without. Clients ask every ten seconds.
experiment: an-hour-of-random-faults
question: What is left of my services after an hour in which everything fails now and then?
scenario: demo
settle: 30s
duration: 1h
look: 10s
random_faults: true

clients:
  - {vms: ["web-{:02d}", "db-{:02d}"], every: 10s}

hypotheses:
  - {name: all VMs run, that: vms_running_share >= 100%, when: edge}
  - {name: all hosts serve, that: hosts_normal == 8, when: edge}

expectations:
  - availability >= 80%
  - lost_durable_entries == 0
  - violations == 0
