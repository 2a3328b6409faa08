# With all other hosts on standby, a return was promised without the boot of a host.
file:
  platform: none
  clusters:
  - name: main
    drs: {interval: 15s}
    power_management: {automation: automatic, aggressiveness: 9, least_hosts: 1}
  hosts: [{name: "h{}", count: 2, cluster: main, cores: 8, memory: 32GiB, boot: 20s}]
  vms: [{name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h1}]
  clients: [{name: user, vms: db-1}]
script:
- {after_s: 75, fault: host_crash, target: h1, lasts_s: 60}
check: none
