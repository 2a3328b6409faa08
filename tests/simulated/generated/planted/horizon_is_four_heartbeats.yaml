# Oracle report.longer: a condition that passed does not fail in a longer run.
file:
  platform: none
  hosts:
  - {name: h1, cores: 8, memory: 32GiB}
  - {name: h2, cores: 8, memory: 32GiB}
  vms:
  - {name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h1}
  storage: {lease: 30s}
script:
- {after_s: 6, fault: host_crash, target: h2}
check: longer-run
