# In the copy for a forecast, DRS moved a VM to the host before its crash.
file:
  platform: none
  seed: 155
  clusters:
  - name: main
    drs: {criterion: both, aggressiveness: 9, interval: 30s}
  hosts:
  - {name: h1, cores: 16, memory: 32GiB}
  - {name: h2, cores: 16, memory: 32GiB}
  vms:
  - {name: web-1, vcpus: 2, memory: 4GiB}
  - name: web-2
    vcpus: 2
    memory: 4GiB
    workload:
      kind: step
      levels:
      - {at: 0s, percent: 10}
      - {at: 50s, percent: 70}
  - {name: db-1, vcpus: 1, memory: 4GiB}
  - name: db-2
    vcpus: 1
    memory: 2GiB
    workload: {kind: constant, percent: 60}
  networks:
    subnets:
    - {name: lan, vlan: 10, network: 10.0.10.0/24}
    port_groups:
    - {name: lan, subnet: lan}
script:
- {after_s: 0.5, fault: uplink_down, target: h2.eth*, lasts_s: 40}
check: forecast
