# Oracle accounts.sum: the phases of an account add up to its downtime.
file:
  platform: none
  hosts:
  - {name: h1, cores: 8, memory: 32GiB}
  - {name: h2, cores: 8, memory: 8GiB}
  vms:
  - {name: db-1, vcpus: 1, memory: 16GiB, boot: 2s, initial_host: h1}
  services: [{name: records, needs: [{any: db-1}]}]
script:
- {after_s: 1, fault: host_crash, target: h1, lasts_s: 25}
check: none
