# Oracle read-back: all that was written is read back unchanged.
file:
  platform: none
  seed: 259
  clusters:
  - {name: main}
  hosts:
  - {name: h2, cores: 16, memory: 32GiB}
  - {name: h3, cores: 8, memory: 64GiB}
  vms:
  - {name: web-1, vcpus: 1, memory: 2GiB}
  - {name: db-1, vcpus: 1, memory: 2GiB}
  - {name: cache-1, vcpus: 2, memory: 2GiB}
  networks:
    subnets:
    - {name: lan, vlan: 10, network: 10.0.10.0/24}
    port_groups:
    - {name: lan, subnet: lan}
  services:
  - name: shop
    needs:
    - {any: web-*}
script:
- after_s: 1
  fault: partition
  target: h3
  lasts_s: 12
  options:
    planes: [service]
check: experiment
