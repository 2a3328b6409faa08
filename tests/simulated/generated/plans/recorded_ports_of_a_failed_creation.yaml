# A record differed from its run: a query removed the ports of a VM whose creation had failed, and
# the standby VRM got that write.
file:
  platform: none
  clusters: [{name: main}]
  storage: {arrays: [{name: san-1, datastores: [{name: fast, capacity: 1TiB}]}]}
  hosts: [{name: h1, cores: 8, memory: 32GiB}]
  vms: [{name: web-1, vcpus: 2, memory: 4GiB}]
  vrm: {standby: true}
  networks:
    subnets: [{name: lan, vlan: 10, network: 10.0.10.0/24}]
    port_groups: [{name: lan, subnet: lan}]
script:
  - {after_s: 3, fault: array_crash, target: san-1, lasts_s: 60}
  - {after_s: 0.1, order: vm create web-2 --vcpus 1 --memory 1GiB}
  - {after_s: 90, order: drs run main}
check: record
