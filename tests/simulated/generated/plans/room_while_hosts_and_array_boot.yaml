# While the hosts and the array were booting, a VM without room was promised a return.
file:
  platform: none
  datacenter: paris
  clusters: [{name: main, placement: pack}]
  hosts: [{name: "h{}", count: 2, cluster: main, cores: 8, memory: 14GiB, boot: 45s}]
  vms:
  - {name: db-1, vcpus: 1, memory: 6GiB, initial_host: h1, ha: false, autostart: true, autostart_delay: 20s}
  - {name: vrm-1, vcpus: 1, memory: 1GiB, boot: 5s, initial_host: h1}
  - {name: web-1, vcpus: 1, memory: 8GiB, initial_host: h2}
  vrm: {vms: [vrm-1]}
  storage: {arrays: [{name: san-1, boot: 40s, datastores: [{name: ds-1, capacity: 1TiB}]}]}
script:
- {after_s: 3, fault: site_loss, target: paris, lasts_s: 20}
- {after_s: 115, order: vm stop web-1}
check: none
