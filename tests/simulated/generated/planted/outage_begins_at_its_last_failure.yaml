# Oracle report.rto.least: rto_s covers each restart, from the first failure of its guest.
file:
  platform: none
  hosts:
  - {name: h1, cores: 8, memory: 32GiB}
  - {name: h2, cores: 8, memory: 32GiB}
  vms:
  - {name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h1}
  storage: {lease: 30s, renewal: 3s}
script:
- {after_s: 1, fault: partition, target: h1, lasts_s: 20}
- {after_s: 15, fault: host_crash, target: h1, lasts_s: 20}
check: experiment
