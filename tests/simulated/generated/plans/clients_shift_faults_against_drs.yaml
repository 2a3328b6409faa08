# The run with clients began 2 s later, so its host crashed after DRS had emptied it.
file:
  platform: none
  seed: 350
  datacenter: paris
  clusters:
  - name: main
    cpu_baseline: broadwell
    memory_overcommit: {ratio: 1.5}
    protected_vcpus_per_host: 6
    drs: {interval: 15s}
    power_management: {automation: automatic, aggressiveness: 9, least_hosts: 2}
  hosts:
  - name: h1
    cluster: main
    rack: r1
    cores: 8
    memory: 14GiB
    boot: 20s
    cpu_generation: icelake
    power: icelake
    dom0: {vcpus: 1, memory: 2GiB, measured: true}
    scheduler: {time_slice: 10ms, cache_loss: 30%}
  - name: h2
    cluster: main
    rack: r2
    cores: 8
    memory: 14GiB
    boot: 0s
    cpu_generation: icelake
    power: icelake
    dom0: {vcpus: 1, memory: 2GiB, measured: true}
    scheduler: {time_slice: 10ms, cache_loss: 30%}
  - name: h3
    cluster: main
    rack: r1
    cores: 8
    memory: 14GiB
    boot: 20s
    cpu_generation: icelake
    power: icelake
    dom0: {vcpus: 1, memory: 2GiB, measured: true}
    scheduler: {time_slice: 10ms, cache_loss: 30%}
  vms:
  - name: web-1
    cluster: main
    vcpus: 2
    memory: 2GiB
    boot: 2s
    shutdown: 2s
    workload:
      kind: step
      levels:
      - {at: 0s, percent: 10}
      - {at: 50s, percent: 70}
    mhz: 2000
    cpu: {shares: 500}
    fault_tolerance: {interval: 500ms, timeout: 1500ms}
  - name: web-2
    cluster: main
    vcpus: 1
    memory: 2GiB
    boot: 10s
    shutdown: 2s
    workload:
      kind: step
      levels:
      - {at: 0s, percent: 10}
      - {at: 50s, percent: 70}
  - name: db-1
    cluster: main
    vcpus: 2
    memory: 2GiB
    boot: 5s
    shutdown: 2s
    workload:
      kind: step
      levels:
      - {at: 0s, percent: 10}
      - {at: 50s, percent: 70}
  - name: db-2
    cluster: main
    vcpus: 2
    memory: 4GiB
    boot: 2s
    shutdown: 2s
    workload:
      kind: step
      levels:
      - {at: 0s, percent: 10}
      - {at: 50s, percent: 70}
  - name: cache-1
    cluster: main
    vcpus: 1
    memory: 4GiB
    boot: 2s
    shutdown: 2s
    workload:
      kind: step
      levels:
      - {at: 0s, percent: 10}
      - {at: 50s, percent: 70}
  hosts_per_process: 2
  heartbeat: {detector: fixed, interval: 1s, misses: 45}
script:
- {after_s: 3, order: volume create logs 1GiB}
- {after_s: 3, order: volume snapshot create logs s}
- {after_s: 1, order: volume snapshot delete logs s}
- {fault: node_loss, target: h1, lasts_s: 12}
- {after_s: 0.5, fault: host_crash, target: h3, lasts_s: 20}
check: watchers
