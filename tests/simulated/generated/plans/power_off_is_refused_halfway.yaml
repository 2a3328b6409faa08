# A power-off that failed after some shutdowns didn't say that these guests stay off.
file:
  platform: none
  clusters: [{name: main, shutdown_policy: conditional}]
  hosts: [{name: "h{}", count: 3, cores: 8, memory: 32GiB}]
  vms:
  - {name: web-1, vcpus: 1, memory: 2GiB, shutdown: 2s, initial_host: h1}
  - {name: web-2, vcpus: 1, memory: 2GiB, shutdown: 20s, initial_host: h1}
  - {name: db-1, vcpus: 1, memory: 2GiB, initial_host: h2}
  storage:
    pools: [{name: tank, like: ceph, hosts: "h*", disks: 1TiB}]
script:
- {order: host off h1 --shut-down}
- {after_s: 3, fault: host_crash, target: h3, lasts_s: 30}
check: none
