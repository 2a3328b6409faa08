# Each member migrates once, so the leader is among them. It needs --run-programs.
experiment: long-migration-pauses-under-etcd
question: What does it cost etcd when migrations pause its members for longer than an election timeout?
scenario: etcd
settle: 2s
duration: 30s

# The guests write memory faster than it is sent, so the last round is a long pause.
faults:
  - {name: busy, kind: guest_memory_hog, at: 1s, lasts: 27s, targets: "etcd-*", rate: 2GiB/s}

orders:
  - {at: 2s, do: vm migrate etcd-1 --compression none --rounds 1 --no-convergence stop-and-copy}
  - {at: 11s, do: vm migrate etcd-2 --compression none --rounds 1 --no-convergence stop-and-copy}
  - {at: 20s, do: vm migrate etcd-3 --compression none --rounds 1 --no-convergence stop-and-copy}

expectations:
  - migrations_moved == 3
  - migration_downtime_s > 1s
  - longest_gap_s of writes <= 6s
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
