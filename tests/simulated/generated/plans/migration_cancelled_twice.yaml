# The VRM sent a cancellation twice. The second one was refused, so the task counted as failed.
file:
  platform: none
  vrm: {standby: true}
  hosts: [{name: "h{}", count: 3, cores: 8, memory: 32GiB}]
  vms: [{name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h1}]
script:
  - {after_s: 1, order: vm migrate db-1}
  - {order: task cancel LAST}
  - {after_s: 1, order: vm migrate db-1}
  - {order: task cancel LAST}
  - {after_s: 1, order: vm migrate db-1}
  - {order: task cancel LAST}
  - {after_s: 1, order: vm migrate db-1}
  - {order: task cancel LAST}
  - {after_s: 1, order: vm migrate db-1}
  - {order: task cancel LAST}
  - {after_s: 1, order: vm migrate db-1}
  - {order: task cancel LAST}
check: none
