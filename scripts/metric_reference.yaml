# Datacenter from which write_metric_reference.py reads metrics: it has every feature that has some.
datacenter: metrics
platform: none  # quick demo timers
vrm: {standby: true}
clusters:
  - {name: default, memory_overcommit: true, drs: {interval: 5s, automation: manual}, power_management: {least_hosts: 3}}
hosts:
  - name: "h{}"
    count: 3
    sockets: 2
    cores: 8
    mhz: 2000
    memory: 32GiB
    numa_nodes: 2
    scheduler: true
    power: icelake
    gpus: {model: a40, shared: 1}
networks: {}
vms:
  - &vm {name: web, vcpus: 1, mhz: 2000, memory: 1GiB, boot: 1s, initial_host: h1, disk: {iops: 100}}
  - {<<: *vm, name: quotes, initial_host: h2, on_guest_fault: leave, cpu: {scheduling: realtime, limit: 1500MHz}}
  - {<<: *vm, name: mail, initial_host: h2, on_guest_fault: failover}
  - {name: safe, vcpus: 1, mhz: 2000, memory: 1GiB, boot: 1s, fault_tolerance: {interval: 1s, timeout: 4s}}
  - {name: "node-{}", count: 2, vcpus: 1, mhz: 2000, memory: 1GiB, boot: 1s}
guest_clusters: [{name: orders, vms: "node-{}", volume: {size: 10GiB}}]
clients: [{vms: web, every: 2s}]
services: [{name: shop, needs: [{any: web}]}]
second_site: {name: lyon}
site_groups: [{name: shop, vms: web, every: 30s}]
storage:
  arrays: [{name: san-1, datastores: [{name: ds-1, capacity: 10TiB}]}]
  pools: [{name: tank, like: ceph, hosts: "h*", disks: 1TiB}]
  local: [{name: zfs, hosts: "h*", capacity: 1TiB, replication: 15m}]
