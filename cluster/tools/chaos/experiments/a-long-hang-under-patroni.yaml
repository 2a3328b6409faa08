# Patroni's ttl is 20 s. Requires --run-programs.
# No watchdog resets db-1, so it wakes up as a second primary. It may demote itself, or take the
# leader key back, in which case db-2 discards writes that it had already acknowledged.
experiment: a-long-hang-under-patroni
question: Does Patroni promote the replica when the primary's host hangs for longer than the ttl?
scenario: patroni
settle: 2s
duration: 45s

faults:
  - {name: hang, kind: host_hang, at: 3s, lasts: 30s, targets: {host_of: db-1}}

expectations:
  - longest_gap_s of writes <= 30s
  - failovers == 0
  - violations == 0
  # The old primary may accept writes again when it wakes up, so either result is possible.
  - exit_code of lost-writes <= 1

checks:
  - name: promotion
    run:
      - sh
      - -ec
      - |
        mv acknowledged checked
        echo "writes were accepted by" $(cut -d " " -f 2 checked | uniq)
        test $(cut -d " " -f 2 checked | sort -u | wc -l) -gt 1
  # Exit code 0: nothing was lost. 1: writes were lost. 2: no primary responds.
  - name: lost-writes
    run:
      - sh
      - -c
      - |
        cut -d " " -f 1 checked | sort > wanted
        psql -XAtc "select id from writes" > stored || exit 2
        lost=$(sort stored | comm -23 wanted - | wc -l)
        echo "$lost of $(wc -l < wanted) acknowledged writes were lost"
        test $lost = 0
