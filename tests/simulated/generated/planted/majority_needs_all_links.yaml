# Oracle lost.most: no time is lost without a cause.
file:
  platform: none
  hosts:
  - {name: h1, cores: 8, memory: 32GiB}
  - {name: h2, cores: 8, memory: 32GiB}
  - {name: h3, cores: 8, memory: 32GiB}
  vms:
  - {name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h1}
  - {name: db-2, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h2}
  - {name: db-3, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h3}
  services: [{name: records, needs: [{majority: db-*}]}]
script:
- {after_s: 5, fault: partition, target: h3, lasts_s: 12, options: {peers: h*, planes: [service]}}
check: none
