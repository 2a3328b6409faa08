# A forecast waited in vain for the copy of a group whose VMs had left for good.
file:
  platform: none
  datacenter: paris
  hosts: [{name: "h{}", count: 3, cores: 8, memory: 32GiB}]
  vms: [{name: "db-{}", count: 2, vcpus: 1, memory: 2GiB, boot: 2s}]
  second_site: {name: lyon}
  site_groups: [{name: back, vms: db-1, every: 30s}]
script:
  - {after_s: 3, order: site fail-over back}
  - {after_s: 1, order: site unprotect back}
check: forecast
