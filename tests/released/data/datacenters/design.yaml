# The keys of designs, and other new keys of 0.6. Its state is in state-of-a-design.
base: old-hardware.yaml
datacenter: design
replaces: [hosts, storage, clusters]
clusters:
  - name: main
    takes: [production, development]
    admission: {policy: slots, tolerated_hosts: 1}
    admission_counts: reservations
    shutdown_policy: conditional
hosts:
  - name: "h{}"
    count: 4
    cores: 8
    memory: 32GiB
    dom0: {vcpus: 0, memory: 4GiB, measured: true}
storage:
  move_rate: 100MiB/s
  arrays: [{name: nas, datastores: [{name: shared, capacity: 1TiB, takes: gold}]}]
  local: [{name: zfs, hosts: "h*", capacity: 1TiB, replication: 1m, takes: silver}]
unknown:
  capacity: shared
  containers: build
  mhz: {h1: 2600}
