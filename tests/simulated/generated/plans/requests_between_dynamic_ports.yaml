# The receiver's host learnt of the sender before its dynamic port was made, and ignored the port later.
file:
  platform: none
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
  networks:
    subnets: [{name: lan, vlan: 10, network: 10.0.10.0/24}]
    port_groups: [{name: lan, subnet: lan, binding: dynamic}]
  vms:
    - {name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h1, nics: [{port_group: lan}]}
    - {name: web-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h2, nics: [{port_group: lan}]}
  traffic: [{name: sql, from: [web-1], to: [db-1]}]
  services: [{name: queries, needs: [{any: db-1, over: sql}]}]
script: []
check: none
