# rto_s began with the report that lacked the VM, although its host had halted it long before.
file:
  platform: none
  clusters: [{name: main, isolation_response: stop}]
  storage: {renewal: 10s}
  hosts: [{name: "h{}", count: 3, cores: 8, memory: 32GiB}]
  vms: [{name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h1}]
script: [{after_s: 3, fault: partition, target: h1, lasts_s: 10}]
check: experiment
