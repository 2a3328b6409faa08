# A rule spreads the members across three racks, so two survive. Requires --run-programs.
experiment: a-rack-fails-under-etcd
question: Does etcd keep accepting writes when a whole rack loses power?
scenario: etcd
settle: 2s
duration: 35s

faults:
  - {name: rack-dark, kind: host_crash, at: 4s, lasts: 16s, targets: {rack: r1}}

hypotheses:
  - {name: all members are running, that: vms_running_share >= 100%, when: edge}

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
