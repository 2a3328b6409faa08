# A status promised an autostart on a booting host that a partition kept from registering.
file:
  platform: none
  hosts: [{name: "h{}", count: 3, cores: 8, memory: 32GiB, boot: 20s}]
  vms: [{name: web-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h3, ha: false, autostart: true}]
script:
- {after_s: 1, fault: partition, target: h3, lasts_s: 60, options: {planes: [management]}}
- {after_s: 1, fault: host_crash, target: h3, lasts_s: 3}
check: none
