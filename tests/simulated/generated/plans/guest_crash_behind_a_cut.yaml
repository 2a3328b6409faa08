# A guest crashed on a host that was cut off, and its failover counted from the late report.
file:
  platform: none
  seed: 547
  clusters: [{name: main}]
  hosts:
    - {name: h1, cores: 16, memory: 12GiB}
    - {name: h3, cores: 16, memory: 32GiB}
  vms:
    - {name: web-1, vcpus: 1, memory: 4GiB, boot: 2s}
    - {name: web-2, vcpus: 1, memory: 4GiB, boot: 2s}
    - {name: db-1, vcpus: 2, memory: 4GiB, on_guest_fault: failover}
  traffic: [{name: sql, from: [web-1], to: [db-1], time_limit: 1s}]
script:
  - after_s: 15
    fault: flapping
    target: h3
    lasts_s: 40
    options: {direction: both, down: 6s, up: 5s}
  - {after_s: 3, fault: guest_crash, target: db-1}
check: experiment
