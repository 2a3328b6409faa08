# Replication back to a site failed for ever, since the common snapshot was lost in a restart from
# a copy of local disks.
file:
  platform: none
  datacenter: paris
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
  storage:
    local: [{name: zfs, hosts: "h*", capacity: 500GiB, replication: 5m}]
  vms: [{name: web-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h2, volumes: [{size: 2GiB, datastore: zfs}]}]
  second_site: {name: lyon}
  site_groups: [{name: front, vms: web-1, every: 30s}]
script:
- {after_s: 40, fault: host_crash, target: h2, lasts_s: 40}
- {after_s: 3, fault: site_partition, target: paris, lasts_s: 20}
- {after_s: 3, order: site fail-over front --force}
- {after_s: 3, order: site discard front}
check: none
