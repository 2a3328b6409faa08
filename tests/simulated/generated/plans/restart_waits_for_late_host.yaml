# A restart that waited for another late host was put down to detecting the failure of its own.
file:
  platform: none
  hosts:
  - {name: h1, cores: 8, memory: 32GiB}
  - {name: h2, cores: 8, memory: 32GiB}
  - {name: h3, cores: 8, memory: 8GiB}
  vms: [{name: db-1, vcpus: 1, memory: 16GiB, boot: 2s, initial_host: h1}]
  storage: {renewal: 5s, lease: 30s}
  heartbeat: {detector: fixed, interval: 1s, misses: 45}
  clients: [{name: user, vms: db-1}]
script:
- {after_s: 3, fault: host_crash, target: h1, lasts_s: 90}
- {after_s: 40, fault: host_crash, target: h2, lasts_s: 30}
- {after_s: 27, forecast: 1}
check: none
