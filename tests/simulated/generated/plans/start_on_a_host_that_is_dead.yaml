# A forecast took a start that could only fail for a VM that its host would bring back.
file:
  platform: none
  heartbeat: {misses: 10}
  hosts: [{name: h1, cores: 8, memory: 64GiB, boot: 5s}, {name: h2, cores: 8, memory: 8GiB}]
  vms:
  - {name: db-1, vcpus: 1, memory: 16GiB, boot: 15s, ha: false, autostart: true}
  - {name: db-2, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h2}
  services: [{name: shop, needs: [{all: db-1}]}]
script:
- {order: vm stop db-1}
- {after_s: 15, fault: host_crash, target: h1, lasts_s: 20}
- {after_s: 1, order: vm start db-1}
- {after_s: 2, forecast: 2}
check: none
