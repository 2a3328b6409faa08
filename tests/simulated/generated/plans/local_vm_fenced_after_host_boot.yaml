# The promise for a VM with local disks left out the lease that outlasts the boot of its host.
file:
  platform: none
  hosts: [{name: "h{}", count: 3, cores: 8, memory: 32GiB, boot: 20s}]
  vms:
  - {name: cache-1, vcpus: 1, memory: 2GiB, boot: 10s, initial_host: h3, volumes: [{size: 1GiB, datastore: ssd}]}
  storage:
    renewal: 3s
    lease: 60s
    local: [{name: ssd, hosts: h*, capacity: 500GiB}]
script:
- {after_s: 3, fault: host_crash, target: h3, lasts_s: 3}
check: none
