# The oracle expected a forecast to repeat the evacuation that kept an autostart off its host.
file:
  seed: 100
  hosts: [{name: "h{}", count: 3, cores: 8, memory: 32GiB, boot: 20s}]
  vms:
  - {name: web-1, vcpus: 1, memory: 2GiB, boot: 15s, initial_host: h1, ha: false, autostart: true, autostart_delay: 20s}
  - {name: db-1, vcpus: 1, memory: 4GiB, boot: 2s, initial_host: h1}
  heartbeat: {interval: 45s, misses: 2}
  tick: 45s
script:
- {after_s: 3, order: host reboot h1 --migrate}
- {after_s: 3, fault: host_crash, target: h1, lasts_s: 3}
- {after_s: 66, forecast: 1}
check: none
