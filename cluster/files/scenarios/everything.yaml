# Stress test of all features together: a standby VRM, array pairs, a second site, guest clusters, a
# protected VM, overcommitted memory, GPUs, volume limits, DRS and power management.
#
#   fusion sim everything --for 10m --seeds 1..200 --orders 1s --orders-for everything
datacenter: everything
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
vrm: {standby: true}
clusters:
  - name: default
    storage_fault: restart
    memory_overcommit: true
    drs: {interval: 20s, aggressiveness: 7}
    power_management: {least_hosts: 2}
    rules: [{name: apart, kind: keep-apart, strength: should, vms: "web-*"}]
hosts:
  - {name: "h{}", count: 4, cores: 8, mhz: 2000, memory: 20GiB, dom0: none, boot: 10s, gpus: {model: a40, shared: 1}}
storage:
  standby: true
  arrays:
    - name: san-1
      devices: &devices [{name: lun-1, size: 2TiB}, {name: lun-2, size: 1TiB}]
      datastores: [{name: fast, devices: [lun-1]}, {name: spare, capacity: 1TiB}]
    - {name: san-2, devices: *devices, datastores: [{name: large, devices: [lun-1]}]}
networks:
  port_groups: [{name: lan, subnet: lan}]
  subnets: [{name: lan, vlan: 10, network: 10.0.10.0/24}]
security_groups: [{name: web}]
vms:
  - &vm {name: "web-{}", count: 2, vcpus: 2, mhz: 2000, memory: 2GiB, boot: 4s, shutdown: 2s, nics: [{port_group: lan}]}
  - {<<: *vm, name: "node-{}"}
  - {<<: *vm, name: safe, count: 1, fault_tolerance: {interval: 200ms, timeout: 1s}}
  - {<<: *vm, name: "desk-{}", hibernation: {idle: 1m, wake_on_request: yes}, workload: {kind: constant, percent: 2}}
  - <<: *vm
    name: db
    count: 1
    auto_scale: 2..4
    workload: {kind: sine, mean: 50, amplitude: 45, period: 4m}
    volumes:
      - {size: 20GiB, datastore: fast}
      - {size: 50GiB, datastore: large, disk: {iops: 400}, qos: {write_iops: 100}}
guest_clusters:
  - {name: orders, vms: "node-{}", volume: {size: 10GiB, datastore: large}}
clients:
  - {guest_cluster: orders, every: 2s}
  - {vms: [web-1, safe], every: 2s}
  - {vms: db, volume: 1, every: 2s}
second_site: {name: lyon}
site_groups:
  - {name: shop, vms: "db, web-*, desk-1", every: 30s, order: [db, web-*]}
faults:
  host_crash: {after: {kind: exponential, mean: 15m}, lasts: {kind: lognormal, median: 30s, sigma: 0.8}}
  host_hang: {after: {kind: exponential, mean: 30m}, lasts: {kind: lognormal, median: 12s, sigma: 0.8}}
  vrm_crash: {after: {kind: exponential, mean: 6m}, lasts: {kind: lognormal, median: 4s, sigma: 0.8}}
  vrm_node_hang: {after: {kind: exponential, mean: 10m}, lasts: {kind: lognormal, median: 6s, sigma: 1}}
  vrm_node_loss: {after: {kind: exponential, mean: 10m}, lasts: {kind: lognormal, median: 10s, sigma: 1}}
  array_crash: {after: {kind: exponential, mean: 10m}, lasts: {kind: lognormal, median: 10s, sigma: 0.8}}
  array_node_hang: {after: {kind: exponential, mean: 15m}, lasts: {kind: lognormal, median: 6s, sigma: 1}}
  array_node_loss: {after: {kind: exponential, mean: 15m}, lasts: {kind: lognormal, median: 10s, sigma: 1}}
  full_datastore: {after: {kind: exponential, mean: 20m}, lasts: {kind: lognormal, median: 20s, sigma: 0.8}}
  partition: {after: {kind: exponential, mean: 15m}, lasts: {kind: lognormal, median: 15s, sigma: 0.8}, one_way_share: 0.5}
  lossy_link: {after: {kind: exponential, mean: 30m}, lasts: 30s, loss: 0.3, duplication: 0.2}
  site_loss: {after: {kind: exponential, mean: 15m}, lasts: 30s}
  site_partition: {after: {kind: exponential, mean: 10m}, lasts: 20s}
  guest_crash: {after: {kind: exponential, mean: 1h}}
  lost_limits: {after: {kind: exponential, mean: 15m}}
  heal: 3m
