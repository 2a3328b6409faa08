# A tour of the main features: DRS, fault tolerance (VM pay) and a distributed switch. It also has a
# service with an objective, and a VRM and an array with standbys, so every Grafana dashboard has
# something to show.
#
#   fusion up tour --observe
#   fusion chaos inject host_crash cna-02 --for 70s
datacenter: tour
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
seed: 1
vrm: {standby: true}

clusters:
  - {name: production, drs: {interval: 1m}}

hosts:
  - &host {name: "cna-{:02d}", count: 2, rack: r1, sockets: 2, cores: 6, mhz: 2600, memory: 64GiB, power: icelake}
  - {<<: *host, first: 3, rack: r2}

storage:
  standby: true
  arrays:
    - {name: san-1, iops: 4000, datastores: [{name: gold, capacity: 1TiB}, {name: silver, capacity: 4TiB}]}

networks:
  port_groups: [{name: web, subnet: web}, {name: db, subnet: db}]
  subnets:
    - {name: web, vlan: 10, network: 10.0.10.0/24}
    - {name: db, vlan: 20, network: 10.0.20.0/24}

vms:
  - name: "web-{:02d}"
    count: 6
    vcpus: 2
    mhz: 2000
    memory: 4GiB
    boot: 8s
    memory_profile: web-server
    workload: {kind: sine, mean: 45, amplitude: 35, period: 4m, phase: spread}
    disk: {iops: 150, follows: cpu}
    nics: [{port_group: web}]
  - name: db
    vcpus: 4
    mhz: 2600
    memory: 16GiB
    boot: 15s
    initial_host: cna-02
    memory_profile: database
    workload: {kind: constant, percent: 60}
    disk: {iops: 1200}
    volumes: [{size: 400GiB, datastore: gold, thin: false}]
    nics: [{port_group: db}]
  # Their bursts unbalance the hosts, so DRS migrates VMs.
  - name: "batch-{:02d}"
    count: 6
    vcpus: 4
    mhz: 2600
    memory: 8GiB
    boot: 8s
    workload: {kind: bursts, base: 5, peak: 100, mean_gap: 80s, mean_burst: 60s}
    volumes: [{size: 200GiB, datastore: silver}]
    nics: [{port_group: web}]
  - {name: "orders-{}", count: 2, vcpus: 2, mhz: 2000, memory: 4GiB, boot: 5s, nics: [{port_group: db}]}
  - {name: pay, vcpus: 1, mhz: 2000, memory: 1GiB, boot: 5s, nics: [{port_group: db}], fault_tolerance: {interval: 1s, timeout: 4s}}

guest_clusters:
  - {name: orders, vms: "orders-{}", volume: {size: 100GiB, thin: false}, mode: failover, takeover: 5s}

traffic:
  - {name: sql, from: "web-{:02d}", to: db, port: 5432, every: 2s}
  - {name: backup, kind: bulk, from: db, to: batch-01, rate: 1Gbit/s}

clients:
  - {vms: ["web-{:02d}", db], every: 1s}

services:
  - {name: shop, needs: [{any: "web-*"}, {any: db, over: sql}], objective: 99.9%}
