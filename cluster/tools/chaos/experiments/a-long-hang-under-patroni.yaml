# Patroni's ttl is 20 s. It needs --run-programs.
experiment: a-long-hang-under-patroni
question: Does Patroni promote the replica when the primary's host hangs for more than the ttl?
scenario: patroni
settle: 2s
duration: 45s

faults:
  - {name: hang, kind: host_hang, at: 3s, lasts: 30s, targets: {host_of: db-1}}

expectations:
  - longest_gap_s of writes <= 30s
  - failovers == 0
  - violations == 0
  # The old primary may take writes again when it wakes up, so either result is possible.
  - exit_code of lost-writes <= 1

checks:
  - name: promotion
    run:
      - sh
      - -ec
      - |
        mv acknowledged checked
        echo "writes were taken by" $(cut -d " " -f 2 checked | uniq)
        test $(cut -d " " -f 2 checked | sort -u | wc -l) -gt 1
  # Exit code 0: nothing is lost. 1: something is. 2: no primary answers.
  - name: lost-writes
    run:
      - sh
      - -c
      - |
        cut -d " " -f 1 checked | sort > wanted
        psql -XAtc "select id from writes" > stored || exit 2
        lost=$(sort stored | comm -23 wanted - | wc -l)
        echo "$lost of $(wc -l < wanted) acknowledged writes are lost"
        test $lost = 0
