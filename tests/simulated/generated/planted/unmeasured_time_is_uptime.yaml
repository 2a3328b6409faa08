# Oracle run: no invariant is violated, and no role or view raises an exception.
file:
  platform: none
  seed: 136
  clusters:
  - {name: main}
  hosts:
  - {name: h1, cores: 16, memory: 14GiB}
  vms:
  - {name: db-2, vcpus: 2, memory: 2GiB, start: false}
  - {name: cache-1, vcpus: 2, memory: 2GiB}
  networks:
    subnets:
    - {name: lan, vlan: 10, network: 10.0.10.0/24}
    port_groups:
    - {name: lan, subnet: lan}
  services:
  - name: records
    needs:
    - {majority: db-*, takeover: 10s}
script:
- {after_s: 1, fault: guest_crash, leader_of: records}
check: experiment
