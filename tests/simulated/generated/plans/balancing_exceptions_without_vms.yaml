# Power management raised a TypeError in a cluster with exceptions and without running VMs.
file:
  platform: none
  clusters:
    - name: main
      drs: {interval: 15s, exceptions: [{vms: db-1, automation: "off"}]}
      power_management: {aggressiveness: 9}
  hosts: [{name: "h{}", count: 3, cores: 8, memory: 32GiB}]
  vms: [{name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h1}]
script: [{order: vm stop db-1}, {after_s: 60, order: drs run main}]
check: none
