# A power-off that failed at a pool which wasn't responding didn't name the guests that it had
# shut down.
file:
  platform: none
  hosts: [{name: "h{}", count: 3, cores: 8, memory: 32GiB}]
  vms: [{name: web-1, vcpus: 1, memory: 2GiB, shutdown: 2s, initial_host: h2}]
  storage:
    pools: [{name: tank, like: ceph, hosts: "h*", disks: 1TiB}]
script:
- {order: host off h2 --shut-down}
- {after_s: 2.5, fault: array_crash, target: tank, lasts_s: 20}
check: none
