# The new keys of 0.7, with realistic defaults. state-with-typical-values has its state, and
# record-0.7.0 a run.
datacenter: typical
clusters:
  - {name: old, ha: false, autostart_gap: 20s}
  - {name: new, migration: {stream: unlimited}}
hosts:
  - {name: "a{}", count: 2, cluster: old, rack: r1, cores: 8, memory: 32GiB, cpu_generation: skylake}
  - {name: "b{}", count: 3, cluster: new, rack: r2, cores: 8, memory: 32GiB, cpu_generation: icelake}
storage:
  arrays:
    - {name: nas, standby: true, rack: [r1, r2], takeover: 10s, datastores: [{name: shared, capacity: 1TiB}]}
  pools:
    - {name: tank, like: ceph, hosts: "b*", disks: 1TiB, controllers: "store-*"}
networks:
  subnets: [{name: web, vlan: 10, network: 10.0.10.0/24}]
  port_groups: [{name: web, subnet: web}]
vms:
  - {name: "store-{}", count: 3, cluster: new, vcpus: 1, memory: 2GiB, belongs_to_host: true}
  - {name: web, cluster: old, initial_host: a1, vcpus: 1, memory: 2GiB, nics: [{port_group: web}]}
  - {name: build, cluster: old, initial_host: a2, vcpus: 1, memory: 1GiB, container: true, autostart: true}
  - {name: db, cluster: new, vcpus: 1, memory: 2GiB, volumes: [{size: 8GiB, datastore: tank}]}
clients:
  - {vms: [web, db], every: 1s}
