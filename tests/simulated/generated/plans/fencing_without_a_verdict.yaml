# A VRM that was cut off reached no verdict on a host, and all that time counted as fencing.
file:
  platform: none
  vrm: {standby: true}
  hosts: [{name: "h{}", count: 4, cores: 8, memory: 32GiB}]
  storage:
    standby: true
    arrays: [{name: san-1, datastores: [{name: ds-1, capacity: 1TiB}]}]
    pools: [{name: tank, like: ceph, hosts: h*, disks: 1TiB}]
  vms:
    - {name: db-1, vcpus: 1, memory: 2GiB, initial_host: h4, volumes: [{size: 1GiB, datastore: tank}]}
  services: [{name: records, needs: [{any: db-1}]}]
script:
  - fault: partition
    target: ["h[24]", san-1-b, vrm-2, arbiter]
    lasts_s: 40
    options:
      peers: ["h[13]", san-1-a, vrm-1]
      planes: [management, storage, migration, service]
      direction: out
check: none
