# Live migration: guests of every kind move over a 1 Gbit/s network while their clients are writing.
# The web server and database clients send requests often enough to show how long the switchover
# keeps them waiting. One guest writes faster than any link can copy, so it has to be throttled to
# migrate.
#
#   fusion vm migrate web-01 --dry-run
#   fusion vm migrate web-01 --compression none
#   fusion host maintenance enter cna-01
datacenter: migration
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
seed: 1
heartbeat: {interval: 1s, misses: 3}
tick: 500ms

clusters:
  - name: production
    cpu_baseline: skylake
    migration: {compression: zstd, threads: 2, downtime: 300ms, per_host: 8}

hosts:
  - {name: "cna-{:02d}", count: 4, rack: r1, sockets: 2, cores: 8, mhz: 2600, memory: 64GiB, migration_network: 1Gbit/s, cpu_generation: cascadelake}

vms:
  - {name: "web-{:02d}", count: 6, vcpus: 1, mhz: 2000, memory: 2GiB, memory_profile: web-server, workload: {kind: sine, mean: 45, amplitude: 40, period: 2m, phase: spread}, boot: 4s, shutdown: 2s}
  - {name: "db-{:02d}", count: 4, vcpus: 2, mhz: 2400, memory: 4GiB, memory_profile: database, workload: {kind: constant, percent: 60}, restart_priority: high, boot: 4s, shutdown: 2s}
  - {name: "app-{:02d}", count: 4, vcpus: 2, mhz: 2400, memory: 4GiB, memory_profile: java-heap, workload: {kind: constant, percent: 40}, boot: 4s, shutdown: 2s}
  - {name: "desk-{:02d}", count: 4, vcpus: 2, mhz: 2000, memory: 4GiB, memory_profile: windows-desktop, workload: {kind: bursts, base: 5, peak: 90, mean_gap: 1m, mean_burst: 10s}, boot: 4s, shutdown: 2s}
  - {name: "idle-{:02d}", count: 4, vcpus: 1, mhz: 2000, memory: 4GiB, workload: {kind: constant, percent: 2}, boot: 4s, shutdown: 2s}
  - {name: hog, vcpus: 1, mhz: 2000, memory: 2GiB, memory_profile: memory-hog, workload: {kind: constant, percent: 100}, boot: 4s, shutdown: 2s}

clients:
  - {vms: ["web-{:02d}", "db-{:02d}"], every: 100ms}
