# Oracle watchers.outages: the same VMs go down, for as long, with and without clients.
file:
  platform: none
  hosts:
  - {name: h1, cores: 8, memory: 32GiB}
  vms:
  - {name: db-1, vcpus: 1, memory: 2GiB, boot: 2s}
script:
- {after_s: 1, fault: full_datastore, target: ds-1, lasts_s: 15}
check: watchers
