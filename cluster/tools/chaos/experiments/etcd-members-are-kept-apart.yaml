# Same fault as two-etcd-members-share-a-host, with a different rule. Requires --run-programs.
experiment: etcd-members-are-kept-apart
question: With its members kept apart by a rule, does etcd keep quorum when a host dies?
scenario: etcd
settle: 2s
duration: 35s

clusters:
  - name: production
    rules: [{name: apart, kind: keep-apart, vms: "etcd-*"}]

faults:
  - {name: host-dies, kind: host_crash, at: 4s, lasts: 16s, targets: {host_of: etcd-1}}

expectations:
  - longest_gap_s of writes <= 6s
  - failovers == 1
  - violations == 0

checks:
  - name: no-write-lost
    run:
      - sh
      - -ec
      - |
        sort acknowledged > wanted
        etcdctl --command-timeout 20s get w/ --prefix --keys-only > stored
        lost=$(sort stored | comm -23 wanted - | wc -l)
        echo "$lost of $(wc -l < wanted) acknowledged writes were lost"
        test $lost = 0
