# A restore waited for the long lease, and the end of the experiment called that a violation.
file:
  platform: proxmox
  hosts: [{name: "h{}", count: 3, cores: 8, memory: 32GiB}]
  vms: [{name: web-1, vcpus: 1, memory: 2GiB}, {name: db-1, vcpus: 1, memory: 2GiB}]
  clients: [{name: user, vms: [db-1], every: 1s}]
script:
- {fault: slow_host, target: h3, lasts_s: 5, options: {percent: 10}}
- {after_s: 1, order: vm snapshot create web-1 s}
- {after_s: 5, order: vm stop web-1}
- {after_s: 10, order: vm snapshot restore web-1 s}
check: experiment
