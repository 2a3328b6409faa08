# A VM that its host froze counted as running for as long as the VRM waited for its migration.
file:
  platform: none
  hosts:
  - {name: h1, cores: 8, memory: 32GiB}
  - {name: h2, cores: 8, memory: 32GiB}
  vms:
  - {name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h1}
script:
- {after_s: 1, fault: partition, target: h*, lasts_s: 40, options: {direction: in}}
- {after_s: 1, order: vm migrate db-1}
check: experiment
