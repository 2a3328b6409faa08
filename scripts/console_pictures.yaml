# Datacenter of the pictures in docs/start/console.md: something of everything that the page shows.
datacenter: paris
starts_at: 2026-03-02 09:00
seed: 4
platform: none  # quick demo timers
heartbeat: {interval: 1s, misses: 3}
clusters:
  - name: production
    drs: {interval: 2m, aggressiveness: 7, automation: manual}
    migration: {compression: zstd, threads: 4, downtime: 300ms}
storage:
  arrays:
    - {name: san-1, datastores: [{name: gold, capacity: 2TiB}, {name: silver, capacity: 3TiB}]}
    - {name: san-2, datastores: [{name: bronze, capacity: 6TiB}]}
memory_profiles:
  busy-database:
    zero: 5%
    mix: {repetitive: 15%, text: 45%, code: 10%, random: 30%}
    writes: [{set: 5GiB, rate: 170MiB/s}]
    idle: 40%
flavours:
  small: {vcpus: 2, mhz: 2000, memory: 4GiB}
  medium: {vcpus: 2, mhz: 2400, memory: 8GiB}
  large: {vcpus: 4, mhz: 2600, memory: 12GiB}
  worker: {vcpus: 4, mhz: 2600, memory: 5GiB}
hosts:
  - &rack
    name: "cna-{:02d}"
    count: 4
    rack: r1
    sockets: 2
    cores: 8
    mhz: 2600
    memory: 128GiB
    migration_network: 2Gbit/s
    boot: 12s
    nics: [{name: eth0, link: 10Gbit/s}, {name: eth1, link: 10Gbit/s}]
  - {<<: *rack, first: 5, rack: r2}
  - {<<: *rack, first: 9, rack: r3}
networks:
  port_groups:
    - {name: front, subnet: front}
    - {name: apps, subnet: apps}
    - {name: data, subnet: data}
  subnets:
    - {name: front, vlan: 10, network: 10.0.10.0/24}
    - {name: apps, vlan: 20, network: 10.0.20.0/24}
    - {name: data, vlan: 30, network: 10.0.30.0/24}
security_groups:
  - {name: web, rules: [{protocol: tcp, ports: 80}]}
  - {name: app, rules: [{protocol: tcp, ports: 8080, peer: web}, {protocol: tcp, ports: 80}]}
  - {name: db, rules: [{protocol: tcp, ports: 5432, peer: app}]}
vms:
  - name: "web-{:02d}"
    count: 18
    flavour: small
    workload: {kind: sine, mean: 45, amplitude: 30, period: 3m, phase: spread}
    memory_profile: web-server
    boot: 8s
    volumes: [{size: 40GiB, datastore: silver, thin: false}]
    nics: [{port_group: front, security_groups: web}]
  - name: "app-{:02d}"
    count: 12
    flavour: medium
    workload: {kind: sine, mean: 50, amplitude: 20, period: 4m, phase: spread}
    memory_profile: java-heap
    boot: 12s
    volumes: [{size: 80GiB, datastore: silver}]
    nics: [{port_group: apps, security_groups: app}]
  - name: "db-{:02d}"
    count: 6
    flavour: large
    workload: {kind: constant, percent: 62}
    memory_profile: busy-database
    restart_priority: high
    boot: 15s
    volumes: [{size: 200GiB, datastore: gold, thin: false}]
    nics: [{port_group: data, security_groups: db}]
  - name: "batch-{:02d}"
    count: 9
    flavour: worker
    initial_host: [cna-01, cna-02, cna-09]
    workload: {kind: constant, percent: 92}
    memory_profile: java-heap
    restart_priority: low
    boot: 10s
    volumes: [{size: 120GiB, datastore: bronze, thin: false}]
    nics: [{port_group: apps, security_groups: app}]
clients:
  - {vms: ["web-{:02d}", "app-{:02d}", "db-{:02d}"], every: 500ms}
