# The alarm about a frozen VM stayed for ever if its isolated host stopped the VM.
file:
  platform: none
  clusters: [{name: main, isolation_response: stop}]
  hosts:
  - {name: h1, cores: 8, memory: 32GiB}
  - {name: h2, cores: 8, memory: 32GiB}
  vms:
  - {name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, ha: false, initial_host: h1}
script:
- {after_s: 1, fault: partition, target: h1, lasts_s: 20, options: {planes: [storage]}}
- {after_s: 15, fault: partition, target: h1, lasts_s: 12, options: {planes: [management]}}
check: none
