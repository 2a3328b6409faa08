# The boot of a VM that is not in the file was always about to end.
file:
  platform: none
  hosts: [{name: "h{}", count: 3, cores: 8, memory: 32GiB}]
  vms: [{name: db-1, vcpus: 1, memory: 2GiB, boot: 25s, initial_host: h1, volumes: [{size: 1GiB, datastore: tank}]}]
  clusters: [{name: default, placement: pack}]
  storage:
    pools: [{name: tank, like: ceph, hosts: h*, disks: 1TiB, stall: 6s}]
script:
- {order: vm stop db-1}
- {after_s: 3, order: template create gold --from db-1}
- {after_s: 3, order: template deploy gold desk --linked --start}
- {after_s: 1, fault: host_crash, target: h3, lasts_s: 40}
check: none
