# A rule keeps the members in three racks, so two are left. It needs --run-programs.
experiment: a-rack-fails-under-etcd
question: Does etcd keep taking writes when a whole rack loses its power?
scenario: etcd
settle: 2s
duration: 35s

faults:
  - {name: rack-dark, kind: host_crash, at: 4s, lasts: 16s, targets: {rack: r1}}

hypotheses:
  - {name: all members run, that: vms_running_share >= 100%, when: edge}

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
