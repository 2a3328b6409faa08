# Oracle report.fates.down: exactly the wanted VMs that are silent at the end are still down.
file:
  platform: none
  hosts:
  - {name: h1, cores: 8, memory: 32GiB}
  vms:
  - {name: db-1, vcpus: 1, memory: 2GiB, boot: 2s}
script:
- {after_s: 1, order: vm stop db-1}
check: experiment
