# An invariant missed entries in an image that a return to a snapshot had rolled back.
file:
  platform: none
  hosts: [{name: "h{}", count: 3, cores: 8, memory: 32GiB}]
  vms: [{name: cache-1, vcpus: 1, memory: 2GiB, boot: 10s, shutdown: 2s}]
  services: [{name: shop, needs: [{any: cache-1}]}]
script:
- {after_s: 3, order: vm snapshot create cache-1 s --memory}
- {after_s: 5, order: vm stop cache-1}
- {after_s: 1, order: vm snapshot restore cache-1 s}
- {after_s: 3, order: vm hibernate cache-1}
check: none
