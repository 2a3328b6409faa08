# The oracles didn't know that a protected VM holds its output until it gives up on its standby.
file:
  platform: none
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
  vms:
  - {name: web-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h1, fault_tolerance: {timeout: 45s}}
  clients: [{name: user, vms: web-1, every: 1s}]
  heartbeat: {misses: 15}
script:
- {after_s: 3, fault: host_hang, target: h2, lasts_s: 30}
check: experiment
