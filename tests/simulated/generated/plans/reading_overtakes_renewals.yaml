# At the end of an array outage, the VRM read the heartbeats before the renewal of one host had
# arrived, and restarted its VMs.
file:
  platform: none
  clusters: [{name: main, storage_fault: restart}]
  hosts: [{name: "h{}", count: 3, cluster: main, cores: 8, memory: 32GiB}]
  vms: [{name: "web-{}", count: 3, vcpus: 1, memory: 2GiB, boot: 5s}]
  storage:
    arrays: [{name: san-1, datastores: [{name: ds-1, capacity: 2TiB}]}]
script:
- {after_s: 7.5, fault: flapping, target: san-1, lasts_s: 20, options: {direction: both, down: 6s, up: 5s}}
check: watchers
