# A host renewed its leases after its last report, and a status promised a restart without fencing.
file:
  platform: none
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
  vms: [{name: web-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h1}]
  storage: {renewal: 1s, lease: 45s}
  heartbeat: {detector: fixed, interval: 1s, misses: 30}
script:
- {after_s: 1, fault: partition, target: h1, lasts_s: 65, options: {peers: vrm, planes: [management]}}
- {after_s: 4, fault: host_crash, target: h1, lasts_s: 61}
check: none
