# The oracle didn't expect the alarm of a VM whose volume an operator has moved off its replicated
# datastore.
file:
  platform: none
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
  storage:
    arrays: [{name: san-1, datastores: [{name: ds-2, capacity: 1TiB}]}]
    local: [{name: zfs, hosts: "h*", capacity: 500GiB, replication: 1m}]
  vms: [{name: web-1, vcpus: 1, memory: 2GiB, volumes: [{size: 2GiB, datastore: zfs}]}]
script:
- {after_s: 3, order: volume migrate vol-00000001 ds-2}
check: none
