# The oracle counted downtime for a watched VM that maintenance had stopped along with its host.
file:
  platform: none
  hosts: [{name: "h{}", count: 3, cores: 8, memory: 32GiB}]
  vms:
  - {name: agent-1, vcpus: 1, memory: 1GiB, boot: 2s, initial_host: h2, belongs_to_host: true}
  clients: [{name: user, vms: all, every: 1s}]
script:
- {after_s: 3, order: host maintenance enter h2}
check: experiment
