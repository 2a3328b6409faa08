# Oracle report.downtime.least: the downtime of a VM covers each silence while it is wanted.
file:
  platform: none
  hosts:
  - {name: h1, cores: 8, memory: 32GiB}
  vms:
  - {name: db-1, vcpus: 1, memory: 2GiB, boot: 2s}
script:
- {after_s: 1, fault: partition, target: h1, lasts_s: 8, options: {planes: [service]}}
check: experiment
