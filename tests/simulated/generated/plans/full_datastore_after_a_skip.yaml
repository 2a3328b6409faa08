# A skip shifted the flushes of guests, so that they noticed a full datastore at other instants.
file:
  platform: none
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
  vms: [{name: db-1, vcpus: 1, memory: 2GiB, boot: 2s}]
  clients: [{name: user, vms: all, every: 500ms, durability: ram}]
  services: [{name: shop, needs: [{any: db-1}]}]
script: [{skip_s: 150}, {after_s: 15, fault: full_datastore, target: ds-1, lasts_s: 12}]
check: exact-run
