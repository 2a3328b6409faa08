# The source of a migration is back from a crash before the migration has been decided.
file:
  seed: 879
  datacenter: paris
  platform: proxmox
  clusters:
  - name: main
    cpu_baseline: broadwell
    memory_overcommit: {counts: used}
    migration: {rounds: 5, sent_limit: 2, per_host: 1, stream: 5Gbit/s, overhead: 2s}
  hosts:
  - name: h1
    cluster: main
    rack: r1
    cores: 16
    memory: 64GiB
    boot: 0s
    cpu_generation: icelake
    power: icelake
    sockets: 2
    mhz: 3000
    threads_per_core: 2
    dom0: {vcpus: 1, memory: 2GiB, measured: true}
    migration_network: 25Gbit/s
    nics:
    - {name: eth0, planes: management}
    - {name: eth1, link: 1Gbit/s}
    - {name: eth2}
  - name: h2
    cluster: main
    rack: r2
    cores: 16
    memory: 64GiB
    boot: 5s
    cpu_generation: icelake
    power: icelake
    sockets: 2
    mhz: 3000
    threads_per_core: 2
    dom0: {vcpus: 1, memory: 2GiB, measured: true}
    migration_network: 25Gbit/s
    nics:
    - {name: eth0, planes: storage}
    - {name: eth1, link: 1Gbit/s}
    - {name: eth2}
  - name: h3
    cluster: main
    rack: r1
    cores: 8
    memory: 64GiB
    boot: 5s
    cpu_generation: icelake
    power: icelake
    sockets: 2
    mhz: 3000
    threads_per_core: 2
    dom0: {vcpus: 1, memory: 2GiB, measured: true}
    migration_network: 25Gbit/s
    nics:
    - {name: eth0}
    - {name: eth1, link: 1Gbit/s}
    - {name: eth2}
  - name: h4
    cluster: main
    rack: r2
    cores: 16
    memory: 32GiB
    boot: 20s
    start: true
    cpu_generation: icelake
    power: icelake
    sockets: 2
    mhz: 3000
    threads_per_core: 2
    dom0: {vcpus: 1, memory: 2GiB, measured: true}
    migration_network: 1Gbit/s
    nics:
    - {name: eth0}
    - {name: eth1, link: 1Gbit/s}
    - {name: eth2}
  vms:
  - name: web-1
    cluster: main
    vcpus: 2
    memory: 2GiB
    boot: 2s
    shutdown: 2s
    memory_used: 30%
    nics:
    - {port_group: lan}
  - name: web-2
    cluster: main
    vcpus: 2
    memory: 2GiB
    boot: 2s
    shutdown: 2s
    mhz: 2000
    cpu: {limit: 1500MHz, scheduling: realtime}
    memory_used: 30%
    nics:
    - {port_group: lan}
  - name: db-1
    cluster: main
    vcpus: 2
    memory: 4GiB
    boot: 5s
    shutdown: 2s
    memory_used: 256MiB
    disk_timeout: 10s
    nics:
    - port_group: lan
      security_groups: [db]
    initial_host: h1
  - name: db-2
    cluster: main
    vcpus: 2
    memory: 2GiB
    boot: 10s
    shutdown: 2s
    memory_used: 30%
    disk_timeout: 45s
    nics:
    - port_group: lan
      security_groups: [db]
    initial_host: h2
  - name: cache-1
    cluster: main
    vcpus: 2
    memory: 2GiB
    boot: 10s
    shutdown: 2s
    memory_used: 60%
    nics:
    - {port_group: lan}
  - name: db-3
    cluster: main
    vcpus: 1
    memory: 2GiB
    boot: 10s
    shutdown: 2s
    memory_used: 30%
    disk_timeout: 10s
    nics:
    - port_group: lan
      security_groups: [db]
    initial_host: h3
  storage: {standby: true}
  networks:
    switches:
    - name: production
      vlans: 1-4094
      uplinks: [eth0, eth1]
      bonding: balanced
    subnets:
    - name: lan
      vlan: 10
      network: 10.0.10.0/24
      gateway: 10.0.10.1
      reserved: [10.0.10.2-10.0.10.9]
    port_groups:
    - {name: lan, switch: production, subnet: lan}
  security_groups:
  - name: db
    rules:
    - {protocol: tcp, ports: 80}
    - {direction: in, protocol: tcp, ports: 5432, peer: 10.0.10.0/24, action: allow}
  services:
  - name: shop
    objective: 99.9%
    needs:
    - {any: web-*, takeover: 3s}
    - {any: db-1}
  - name: records
    needs:
    - {majority: db-*, takeover: 10s}
  - name: queries
    needs:
    - {any: web-*}
    - {any: db-1, over: sql}
  - name: consensus
    needs:
    - {majority: db-*, takeover: 15s}
  traffic:
  - name: sql
    from: [web-1]
    to: [db-1]
    port: 5432
    every: 500ms
    request: 2KiB
script:
- {after_s: 1, order: vm pause db-2}
- {after_s: 3, order: vm resume db-2}
- {after_s: 10, order: vm set web-1 --disk-timeout 10s}
- {after_s: 10, order: net port set web-1 --security-group db}
- {after_s: 10, order: host maintenance roll --cluster main --use-reserve}
- after_s: 3
  fault: partition
  target: h*
  lasts_s: 20
  options:
    peers: h*
    planes: [management, storage, migration, service]
    direction: in
- {after_s: 3, order: host maintenance enter h3}
- {after_s: 3, order: vm migrate db-2}
- after_s: 3
  fault: partition
  lasts_s: 25
  options:
    targets: {host_of: db-1}
- after_s: 8
  fault: host_crash
  lasts_s: 12
  options:
    targets: {host_of: db-1}
check: experiment
