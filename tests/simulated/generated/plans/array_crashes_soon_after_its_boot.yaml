# The new silence of an array that had booted and answered counted as that boot.
file:
  platform: none
  seed: 998
  datacenter: paris
  hosts:
  - {name: h1, cores: 8, memory: 32GiB, boot: 0s}
  - {name: h2, cores: 8, memory: 32GiB, boot: 20s}
  vms:
  - {name: cache-1, vcpus: 1, memory: 2GiB, boot: 5s, initial_host: h2}
  storage:
    renewal: 10s
    lease: 30s
    arrays:
    - {name: san-1, boot: 5s, datastores: [{name: ds-1, capacity: 1TiB}]}
  clients:
  - {name: user, vms: all, every: 5s}
script:
- {after_s: 10, fault: site_loss, target: paris, lasts_s: 3}
- {after_s: 15, fault: array_crash, target: san-1, lasts_s: 20}
check: none
