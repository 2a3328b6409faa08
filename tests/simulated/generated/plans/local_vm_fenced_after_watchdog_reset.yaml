# A host without the quorum renews the leases on its local disks until its watchdog resets it.
file:
  platform: none
  clusters: [{name: main, quorum: {watchdog: 45s}}]
  hosts: [{name: "h{}", cluster: main, count: 3, cores: 8, memory: 32GiB, boot: 30s}]
  vms:
  - {name: cache-1, cluster: main, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h3, volumes: [{size: 1GiB, datastore: ssd}]}
  storage:
    renewal: 3s
    lease: 90s
    local: [{name: ssd, hosts: h*, capacity: 500GiB}]
script:
- {after_s: 1, fault: partition, target: h3, lasts_s: 46, options: {planes: [management]}}
check: none
