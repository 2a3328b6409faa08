# Whole heartbeat intervals counted as unmeasured, and the console did not ask again for ten of them.
file:
  platform: none
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
  vms: [{name: web-1, vcpus: 1, memory: 4GiB, ha: false, initial_host: h1}]
  services: [{name: shop, needs: [{any: web-*}]}]
  heartbeat: {interval: 45s}
  tick: 45s
script:
- {after_s: 6.25, fault: gateway_hang, lasts_s: 50}
- {after_s: 70, fault: host_hang, target: h1, lasts_s: 30}
check: record
