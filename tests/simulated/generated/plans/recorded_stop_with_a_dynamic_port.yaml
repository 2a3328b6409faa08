# A record differed from its run: a query removed the dynamic port of a stopped VM, and the standby
# VRM got that write.
file:
  platform: none
  clusters: [{name: main}]
  hosts: [{name: h1, cores: 8, memory: 32GiB}]
  vms: [{name: web-1, vcpus: 2, memory: 4GiB, nics: [{port_group: lan}]}]
  vrm: {standby: true}
  networks:
    subnets: [{name: lan, vlan: 10, network: 10.0.10.0/24}]
    port_groups: [{name: lan, subnet: lan, binding: dynamic}]
script:
  - {after_s: 3, order: vm stop web-1}
  - {after_s: 30, order: drs run main}
  - {after_s: 20, order: drs run main}
check: record
