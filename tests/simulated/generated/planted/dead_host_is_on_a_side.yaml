# Oracle split.links: a host loses a pair or a pool exactly while it is cut off from what serves it.
file:
  platform: none
  hosts:
  - {name: h1, cores: 8, memory: 32GiB}
  - {name: h2, cores: 8, memory: 32GiB}
  - {name: h3, cores: 8, memory: 32GiB}
  vms:
  - {name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h1, volumes: [{size: 1GiB, datastore: tank}]}
  - {name: db-2, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h2, volumes: [{size: 1GiB, datastore: tank}]}
  - {name: db-3, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h3, volumes: [{size: 1GiB, datastore: tank}]}
  services: [{name: records, needs: [{majority: db-*}]}]
  storage: {pools: [{name: tank, like: ceph, hosts: h*, disks: 1TiB, stall: 2s}]}
script:
- {after_s: 1, fault: host_crash, target: h1, lasts_s: 12}
- {after_s: 5, fault: partition, target: h1, lasts_s: 3, options: {peers: h2, planes: [storage]}}
check: none
