# Real programs: a Redis primary with two replicas, three Sentinels, and a client that writes.
# Requires redis-server, redis-cli and --run-programs; see 'fusion docs programs'.
datacenter: redis
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
seed: 1
heartbeat: {interval: 1s, misses: 3}

clusters:
  - name: production
    rules:
      - {name: servers-apart, kind: keep-apart, vms: "redis-*"}
      - {name: sentinels-apart, kind: keep-apart, vms: "sentinel-*"}

flavours:
  small: {vcpus: 1, mhz: 2600, memory: 2GiB}

hosts:
  - {name: "cna-{:02d}", count: 4, cores: 8, mhz: 2600, memory: 64GiB, boot: 10s}

vms:
  # Sentinel rewrites these files after a failover, and they survive a restart.
  - name: redis-1
    flavour: small
    boot: 4s
    program:
      run: [redis-server, "${DATA}/redis.conf"]
      ready: {run: [redis-cli, -e, ping]}
      files:
        redis.conf: |
          protected-mode no
          appendonly yes
          repl-diskless-sync-delay 0
  - name: "redis-{}"
    first: 2
    count: 2
    flavour: small
    boot: 4s
    program:
      run: [redis-server, "${DATA}/redis.conf"]
      ready: {run: [sh, -c, "redis-cli info replication | grep -q -e link_status:up -e role:master"]}
      files:
        redis.conf: |
          protected-mode no
          appendonly yes
          repl-diskless-sync-delay 0
          replicaof redis-1 6379
  - name: "sentinel-{}"
    count: 3
    flavour: small
    boot: 4s
    program:
      run: [redis-server, "${DATA}/sentinel.conf", --sentinel]
      ready: {run: [sh, -c, "redis-cli -p 26379 info sentinel | grep -q slaves=2,sentinels=3"]}
      files:
        sentinel.conf: |
          sentinel resolve-hostnames yes
          sentinel monitor main redis-1 6379 2
          sentinel down-after-milliseconds main 2000
          sentinel failover-timeout main 4000

probes:
  # Like most clients, it stays with its primary until a write fails, and then asks a Sentinel.
  - name: writes
    every: 100ms
    timeout: 1s
    run:
      - sh
      - -c
      - |
        id=$(date +%s%N)
        primary=$(cat primary 2>/dev/null ||
          redis-cli -h sentinel-$((id % 3 + 1)) -p 26379 sentinel get-master-addr-by-name main | head -n 1)
        rm -f primary
        redis-cli -e -h "$primary" sadd writes $id && echo $id >> acknowledged && echo $primary > primary
