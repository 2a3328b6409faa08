# The alarms of a lost VM stayed at its first site, although it ran at the second one.
file:
  platform: none
  seed: 809
  clusters: [{name: main}]
  hosts: [{name: h1, cores: 8, memory: 32GiB}]
  vms: [{name: web-1, vcpus: 1, memory: 2GiB}]
  storage: {lease: 18s}
  networks:
    subnets: [{name: lan, vlan: 10, network: 10.0.10.0/24}]
    port_groups: [{name: lan, subnet: lan}]
  second_site: {name: lyon}
  site_groups: [{name: front, vms: "web-*"}]
script:
  - {fault: host_crash, target: h1, lasts_s: 3}
  - {after_s: 3, order: site fail-over front}
check: none
