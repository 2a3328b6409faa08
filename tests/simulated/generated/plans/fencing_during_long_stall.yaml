# Fencing that waited for a stalled pool was put down to the lease, as a new wait in each second.
file:
  platform: none
  seed: 876
  hosts: [{name: "h{}", count: 3, cores: 8, memory: 32GiB, boot: 20s}]
  vms:
  - {name: db-1, vcpus: 2, memory: 2GiB, boot: 5s, initial_host: h3, volumes: [{size: 1GiB, datastore: tank}]}
  - {name: db-2, vcpus: 1, memory: 4GiB, boot: 2s, initial_host: h1, volumes: [{size: 1GiB, datastore: tank}]}
  storage:
    pools: [{name: tank, like: ceph, hosts: h*, disks: 1TiB, stall: 45s}]
  guest_clusters: [{name: orders, vms: db-*, takeover: 45s}]
  clients: [{name: buyer, guest_cluster: orders}]
script:
- {after_s: 3, fault: host_crash, target: h3, lasts_s: 50}
- {after_s: 19, fault: host_crash, target: h2, lasts_s: 3}
- {after_s: 6, forecast: 1}
check: none
