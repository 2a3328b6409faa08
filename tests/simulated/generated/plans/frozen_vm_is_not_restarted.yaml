# The alarm about a frozen VM stayed for ever if its host died, and nothing restarted the VM.
file:
  platform: none
  clusters: [{name: main, ha: false}]
  hosts:
  - {name: h1, cores: 8, memory: 32GiB}
  - {name: h2, cores: 8, memory: 32GiB}
  vms:
  - {name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h1}
script:
- {after_s: 1, fault: partition, target: h1, lasts_s: 20, options: {planes: [storage]}}
- {after_s: 15, fault: host_crash, target: h1, lasts_s: 20}
check: none
