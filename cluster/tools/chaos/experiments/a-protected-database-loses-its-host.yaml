# Both databases acknowledge writes that are only in memory, and both lose their host. One of them
# is protected by fault tolerance.
experiment: a-protected-database-loses-its-host
question: Does fault tolerance preserve data that my database held only in memory?
scenario: demo
settle: 20s
duration: 60s

hosts:
  - {name: "cna-{:02d}", count: 4, cores: 8, mhz: 2600, memory: 64GiB}
vms:
  - name: ledger
    vcpus: 1
    mhz: 2000
    memory: 1GiB
    boot: 5s
    initial_host: cna-01
    fault_tolerance: {}
  - {name: journal, vcpus: 1, mhz: 2000, memory: 1GiB, boot: 5s, initial_host: cna-02}

clients:
  - {vms: all, every: 50ms, durability: ram}

faults:
  - {name: power-lost, kind: host_crash, at: 10s, lasts: 30s, targets: [cna-01, cna-02]}

hypotheses:
  - {name: the protected database responds, that: answered_share of ledger >= 100%, when: edge}

expectations:
  - longest_gap_s of ledger <= 1s
  - lost_entries of ledger == 0
  - lost_entries of journal >= 1
  - violations == 0
