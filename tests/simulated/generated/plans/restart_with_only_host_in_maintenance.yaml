# A return was promised although the only other host was in maintenance.
file:
  platform: none
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB, boot: 20s}]
  vms: [{name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h1}]
  clients: [{name: user, vms: db-1}]
script:
- {after_s: 1, order: host maintenance enter h2}
- {after_s: 20, fault: host_crash, target: h1, lasts_s: 40}
check: none
