# The primary goes on acknowledging writes while Sentinel promotes a replica. Once the cut has
# healed, it becomes a replica itself, and discards them. It needs --run-programs.
experiment: the-redis-primary-is-cut-off
question: Which acknowledged writes does Redis lose when its primary reaches only its client?
scenario: redis
settle: 1s
duration: 35s

faults:
  - name: cut
    kind: partition
    at: 3s
    lasts: 12s
    targets: {host_of: redis-1}
    peers: {role: host}
    planes: [service]

expectations:
  # The client notices almost nothing, and yet writes are lost.
  - availability of writes >= 90%
  - exit_code of lost-writes == 1
  - violations == 0

checks:
  # Exit code 0: nothing is lost. 1: something is. 2: the primary does not answer.
  - name: lost-writes
    run:
      - sh
      - -c
      - |
        mv acknowledged checked && sort checked > wanted || exit 2
        primary=$(redis-cli -h sentinel-1 -p 26379 sentinel get-master-addr-by-name main | head -n 1)
        redis-cli -e -h "$primary" smembers writes > stored || exit 2
        lost=$(sort stored | comm -23 wanted - | wc -l)
        echo "$lost of $(wc -l < wanted) acknowledged writes are lost"
        test $lost = 0
