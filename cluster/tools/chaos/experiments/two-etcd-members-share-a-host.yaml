# Same fault as etcd-members-are-kept-apart, with a different rule. Requires --run-programs.
experiment: two-etcd-members-share-a-host
question: How long does etcd refuse writes when a host running two of its three members dies?
scenario: etcd
settle: 2s
duration: 35s

clusters:
  - name: production
    rules:
      - {name: together, kind: keep-together, vms: [etcd-1, etcd-2]}
      - {name: apart, kind: keep-apart, vms: [etcd-1, etcd-3]}

faults:
  - {name: host-dies, kind: host_crash, at: 4s, lasts: 16s, targets: {host_of: etcd-1}}

expectations:
  # There is no quorum until HA has restarted a member.
  - longest_gap_s of writes > 6s
  - longest_gap_s of writes <= 28s
  - failovers == 2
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
