# A sender and its receiver leave one host at the same instant, and then that host hangs.
file:
  platform: none
  seed: 130
  datacenter: paris
  clusters:
  - name: main
    storage_fault: restart
    isolation_response: stop
    restarts_per_host: 1
    isolation_delay: 45s
    storage_fault_delay: 45s
    protected_vcpus_per_host: 6
    drs: {interval: 15s}
    power_management: {automation: automatic, aggressiveness: 9, least_hosts: 1}
  hosts:
  - {name: h1, cluster: main, rack: r1, cores: 8, memory: 32GiB, boot: 0s}
  - {name: h2, cluster: main, rack: r2, cores: 16, memory: 32GiB, boot: 20s}
  - {name: h3, cluster: main, rack: r1, cores: 8, memory: 32GiB, boot: 0s}
  - {name: h4, cluster: main, rack: r2, cores: 8, memory: 64GiB, boot: 5s, start: false}
  vms:
  - name: web-1
    cluster: main
    vcpus: 2
    memory: 2GiB
    boot: 2s
    shutdown: 2s
    fault_tolerance: {interval: 500ms, timeout: 45s}
  - {name: web-2, cluster: main, vcpus: 2, memory: 2GiB, boot: 5s, shutdown: 2s}
  - {name: db-1, cluster: main, vcpus: 2, memory: 4GiB, boot: 10s, shutdown: 2s}
  - {name: db-2, cluster: main, vcpus: 1, memory: 2GiB, boot: 2s, shutdown: 2s, restart_priority: high}
  - {name: cache-1, cluster: main, vcpus: 1, memory: 2GiB, boot: 5s, shutdown: 2s}
  storage: {standby: true}
  services:
  - name: shop
    objective: 99.9%
    needs:
    - {all: web-*}
    - {majority: db-*}
  - name: records
    needs:
    - {primary: db-*, takeover: 15s}
  - name: reporting
    needs:
    - {any: db-2, over: reports}
  traffic:
  - name: reports
    from: [cache-1]
    to: [db-2]
    every: 2s
    time_limit: 2s
script:
- {after_s: 3, fault: array_node_hang, target: san-1-a, lasts_s: 20}
- {after_s: 15, resume: true}
- {after_s: 10, order: host maintenance roll h2 --work 5s --return}
- {after_s: 1, fault: host_hang, target: h2, lasts_s: 75}
- {after_s: 3, order: vm snapshot create db-1 t}
- after_s: 1
  fault: partition
  target: h1
  lasts_s: 75
  options:
    planes: [management]
check: export
