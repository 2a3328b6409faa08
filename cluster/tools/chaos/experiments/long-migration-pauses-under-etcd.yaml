# Each member migrates once, so the leader does too. Requires --run-programs.
experiment: long-migration-pauses-under-etcd
question: How is etcd affected when migrations pause its members for longer than the election timeout?
scenario: etcd
settle: 2s
duration: 30s

# The guests write memory faster than it can be sent, so the last round is a long pause.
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
        echo "$lost of $(wc -l < wanted) acknowledged writes were lost"
        test $lost = 0
