# The gateway hung before the end of the launch had reached it, so that its hang did not count.
file:
  platform: none
  hosts: [{name: "h{}", count: 3, cores: 8, memory: 32GiB}]
  vms: [{name: db-1, vcpus: 1, memory: 2GiB}, {name: db-2, vcpus: 1, memory: 2GiB, start: false}]
  services: [{name: shop, needs: [{at_least: 2, of: db-*}]}]
script:
- {fault: gateway_hang, lasts_s: 60}
- {after_s: 15.999, skip_s: 60}
check: none
