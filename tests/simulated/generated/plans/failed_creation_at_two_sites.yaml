# The rest of a volume whose creation had failed was deleted, and an invariant missed that volume.
file:
  platform: none
  datacenter: paris
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
  vms: [{name: web-1, vcpus: 1, memory: 2GiB}]
  second_site: {name: lyon}
  site_groups: [{name: front, vms: web-1, every: 30s}]
script:
  - {after_s: 1, fault: array_crash, target: san-1, lasts_s: 40}
  - {after_s: 1, order: volume create spare 1GiB}
check: none
