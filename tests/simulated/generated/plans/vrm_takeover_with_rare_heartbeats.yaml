# The oracle expected a VRM pair to respond soon after a node fault, however long its lease is.
file:
  platform: none
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
  vms: [{name: web-1, vcpus: 1, memory: 2GiB}]
  vrm: {standby: true}
  heartbeat: {interval: 45s, misses: 2}
  tick: 45s
script:
- {fault: vrm_node_loss, target: vrm-1, lasts_s: 3}
- {after_s: 15, fault: host_crash, target: h2, lasts_s: 300}
check: experiment
