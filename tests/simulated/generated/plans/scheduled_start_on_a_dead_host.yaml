# The alarm of a scheduled VM that won't be restarted stayed after its start had been repeated.
file:
  platform: none
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
  vms:
  - {name: web-1, vcpus: 1, memory: 2GiB, boot: 2s}
  - {name: cache-1, vcpus: 1, memory: 2GiB, boot: 2s, created_at: 10s, initial_host: h2}
script:
- {after_s: 4.5, fault: host_crash, target: h2, lasts_s: 40}
check: none
