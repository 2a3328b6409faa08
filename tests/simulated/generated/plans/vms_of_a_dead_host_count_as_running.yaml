# vms_running counted the VMs of a dead host for as many heartbeats as the VRM tolerates.
file:
  platform: none
  heartbeat: {misses: 15}
  hosts: [{name: "h{}", count: 3, cores: 8, memory: 32GiB}]
  vms: [{name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h1}]
script: [{after_s: 3, fault: host_crash, target: h1, lasts_s: 20}]
check: experiment
