# Power management kept planning moves that the cluster's vcpus_per_core refused.
file:
  platform: none
  clusters:
  - name: main
    limits: {vcpus_per_core: 1}
    drs: {interval: 15s}
    power_management: {automation: automatic, aggressiveness: 9, least_hosts: 1}
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
  vms: [{name: "web-{}", count: 2, vcpus: 5, memory: 1GiB, workload: {kind: constant, percent: 2}}]
script:
- {after_s: 90, order: vm reboot web-1}
check: none
