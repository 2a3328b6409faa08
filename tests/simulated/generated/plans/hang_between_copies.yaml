# Each pause for a copy restarted the detection of a hang, so the guest hung for ever.
file:
  platform: none
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
  vms: [{name: db-1, vcpus: 1, memory: 2GiB, boot: 2s}]
  second_site: {name: lyon}
  site_groups: [{name: back, vms: db-1, every: 20s}]
script: [{after_s: 3, fault: guest_hang, target: db-1}]
check: none
