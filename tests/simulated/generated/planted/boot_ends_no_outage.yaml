# Oracle report.rto.most: rto_s has no time in which the guest worked.
file:
  platform: none
  hosts:
  - {name: h1, cores: 8, memory: 32GiB}
  - {name: h2, cores: 8, memory: 32GiB}
  vms:
  - {name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h1}
script:
- {after_s: 1, fault: guest_crash, target: db-1}
- {after_s: 10, fault: host_crash, target: h1, lasts_s: 3}
check: experiment
