# The oracle did not allow for the heartbeat interval after which the gateway asks the VRM again.
file:
  platform: none
  hosts: [{name: h1, cores: 8, memory: 32GiB}]
  vms: [{name: db-1, vcpus: 1, memory: 2GiB}]
  services: [{name: records, needs: [{any: db-1}]}]
  heartbeat: {interval: 24s}
  tick: 24s
script:
- {fault: gateway_crash, lasts_s: 2}
- {fault: vrm_crash, lasts_s: 9}
check: none
