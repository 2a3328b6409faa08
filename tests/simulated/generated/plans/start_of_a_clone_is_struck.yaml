# The failed start of a clone is an alarm until the next order, as that of a created VM is.
file:
  platform: none
  hosts: [{name: h1, cores: 8, memory: 32GiB}]
  vms: [{name: db-1, vcpus: 1, memory: 2GiB, boot: 10s}]
script:
- {after_s: 1, order: vm clone db-1 copy --start}
- {after_s: 2, fault: partition, target: h1, lasts_s: 12, options: {planes: [management]}}
check: none
