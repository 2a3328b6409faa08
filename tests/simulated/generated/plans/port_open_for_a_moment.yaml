# The truth missed a port that was open for less than a heartbeat, and the answer in that time.
file:
  platform: none
  seed: 387
  datacenter: paris
  clusters: [{name: main}]
  hosts:
    - {name: h1, cores: 16, memory: 64GiB}
    - {name: h2, cores: 8, memory: 32GiB}
    - {name: h3, cores: 8, memory: 64GiB}
  vms:
    - {name: web-1, vcpus: 2, memory: 4GiB}
    - {name: web-2, vcpus: 1, memory: 4GiB}
    - {name: db-1, vcpus: 2, memory: 4GiB}
    - {name: cache-1, vcpus: 2, memory: 4GiB}
  networks:
    subnets: [{name: lan, vlan: 10, network: 10.0.10.0/24}]
    port_groups: [{name: lan, subnet: lan}]
  services: [{name: shop, needs: [{any: "web-*"}]}]
  second_site: {name: lyon}
script:
  - {after_s: 6.25, fault: blocked_clients, target: web-2, lasts_s: 20}
  - {after_s: 3, fault: site_loss, target: paris, lasts_s: 40}
  - {after_s: 0.5, fault: site_partition, target: paris, lasts_s: 3}
check: experiment
