# The array's verdict on the host isn't needed, because the host itself is back long before.
file:
  datacenter: paris
  hosts: [{name: "h{}", count: 3, cores: 8, memory: 32GiB, boot: 40s}]
  vms:
  - {name: db-1, vcpus: 1, memory: 2GiB, boot: 5s, volumes: [{size: 1GiB, datastore: zfs}]}
  storage:
    arrays: [{name: san-1, datastores: [{name: ds-1, capacity: 1TiB}]}]
    local: [{name: zfs, hosts: h*, capacity: 500GiB, replication: 1m}]
  services: [{name: shop, needs: [{all: db-1}]}]
script:
- {after_s: 70, fault: site_loss, target: paris, lasts_s: 10}
check: none
