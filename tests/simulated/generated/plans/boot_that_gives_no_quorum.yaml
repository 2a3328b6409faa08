# A return was promised after the boot of a host, although the only other host with power had hung.
file:
  platform: none
  clusters: [{name: main, quorum: {watchdog: 9s, arbiter: true}}]
  hosts: [{name: "h{}", count: 3, cluster: main, cores: 8, memory: 32GiB, boot: 10s}]
  vms:
  - {name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h3}
  - {name: db-2, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h1}
  storage: {renewal: 3s, lease: 18s}
script:
- {after_s: 3, fault: host_crash, target: h3, lasts_s: 60}
- {after_s: 6.25, fault: host_hang, target: 'h[12]', lasts_s: 60}
check: none
