# Oracle forecast.vms: VMs restart on living hosts, at the time of the forecast.
file:
  platform: none
  hosts: [{name: "h{}", count: 3, cores: 8, memory: 32GiB}]
  vms: [{name: "db-{}", count: 3, vcpus: 1, memory: 2GiB, boot: 2s}]
script: [{after_s: 3, order: host add h9 --like h1}]
check: forecast
