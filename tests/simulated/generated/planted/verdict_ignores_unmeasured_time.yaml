# Oracle report.verdict: an experiment passes only if that is true, and all faults took effect.
file:
  platform: none
  seed: 735
  clusters:
  - {name: main}
  hosts:
  - {name: h1, rack: r1, cores: 8, memory: 64GiB}
  - {name: h2, cores: 16, memory: 32GiB}
  vms:
  - {name: web-1, vcpus: 1, memory: 4GiB}
  - {name: db-1, vcpus: 1, memory: 2GiB}
  - {name: db-2, vcpus: 1, memory: 2GiB, start: false}
  - {name: cache-1, vcpus: 1, memory: 2GiB}
  storage: {standby: true}
  networks:
    subnets:
    - {name: lan, vlan: 10, network: 10.0.10.0/24}
    port_groups:
    - {name: lan, subnet: lan}
  services:
  - name: shop
    needs:
    - {at_least: 2, of: db-*}
  traffic:
  - name: sql
    from: [web-1]
    to: [db-1]
script:
- {after_s: 0.5, fault: array_node_loss, target: san-1-b, lasts_s: 20}
check: experiment
