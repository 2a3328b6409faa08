# Each host dies as soon as the database has a new standby.
experiment: a-protected-database-loses-three-hosts
question: Is my database still protected after a takeover?
scenario: demo
settle: 15s
duration: 75s

hosts:
  - {name: "cna-{:02d}", count: 5, cores: 8, mhz: 2600, memory: 64GiB}
vms:
  - {name: ledger, vcpus: 1, mhz: 2000, memory: 1GiB, boot: 5s, fault_tolerance: {}}

clients:
  - {vms: all, every: 20ms, durability: ram}

faults:
  - {name: first, kind: host_crash, at: 5s, lasts: 55s, targets: {host_of: ledger}}
  - {name: second, kind: host_crash, at: 20s, lasts: 40s, targets: {host_of: ledger}}
  - {name: third, kind: host_crash, at: 35s, lasts: 25s, targets: {host_of: ledger}}

hypotheses:
  - {name: the database responds, that: answered_share of ledger >= 100%, when: edge}

expectations:
  - longest_gap_s of ledger <= 800ms
  - lost_entries of ledger == 0
  - violations == 0
