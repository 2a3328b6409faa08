# The primary keeps acknowledging writes while Sentinel promotes a replica. Once the fault is
# healed, the old primary becomes a replica and discards those writes. Requires --run-programs.
# To limit the loss, add 'min-replicas-to-write 1' and 'min-replicas-max-lag 2' to redis.conf.
experiment: the-redis-primary-is-cut-off
question: Which acknowledged writes does Redis lose when its primary can only reach its client?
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
  # The client notices almost nothing, but writes are lost.
  - availability of writes >= 90%
  - exit_code of lost-writes == 1
  - violations == 0

checks:
  # Exit code 0: nothing was lost. 1: writes were lost. 2: the primary doesn't respond.
  - name: lost-writes
    run:
      - sh
      - -c
      - |
        mv acknowledged checked && sort checked > wanted || exit 2
        primary=$(redis-cli -h sentinel-1 -p 26379 sentinel get-master-addr-by-name main | head -n 1)
        redis-cli -e -h "$primary" smembers writes > stored || exit 2
        lost=$(sort stored | comm -23 wanted - | wc -l)
        echo "$lost of $(wc -l < wanted) acknowledged writes were lost"
        test $lost = 0
