# The oracle did not allow for the time since the last stored measurement, which a crash loses.
file:
  platform: none
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
  vms:
  - {name: web-1, vcpus: 1, memory: 2GiB, ha: false, initial_host: h1}
  - {name: db-1, vcpus: 1, memory: 2GiB, initial_host: h2}
  traffic: [{name: queries, from: [web-1], to: [db-1], every: 2s}]
  services: [{name: records, needs: [{any: db-1, over: queries}]}]
  heartbeat: {interval: 15s}
  tick: 15s
script:
- {after_s: 16, fault: host_hang, target: h1, lasts_s: 30}
- {after_s: 22, fault: gateway_crash, lasts_s: 5}
check: none
