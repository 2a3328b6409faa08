# The same fault as in two-etcd-members-share-a-host, with another rule. It needs --run-programs.
experiment: etcd-members-are-kept-apart
question: Does etcd keep its quorum when a host dies, if a rule keeps its members apart?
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
        echo "$lost of $(wc -l < wanted) acknowledged writes are lost"
        test $lost = 0
