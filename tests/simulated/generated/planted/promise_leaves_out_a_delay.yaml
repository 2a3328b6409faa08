# Oracle accounts.promise: a VM returns when its status said, unless a fault or an order intervenes.
file:
  platform: none
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB, boot: 40s}]
  vms:
  - {name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h1, ha: false, autostart: true, autostart_delay: 60s}
script: [{after_s: 3, fault: host_crash, target: h1, lasts_s: 5}, {after_s: 120, order: vm reboot db-1}]
check: none
