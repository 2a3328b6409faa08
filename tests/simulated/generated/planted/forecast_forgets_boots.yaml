# Oracle forecast.present: the copy of a forecast has the waits of the datacenter.
file:
  platform: none
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
  vms: [{name: "db-{}", count: 2, vcpus: 1, memory: 2GiB, boot: 40s, initial_host: [h1, h2]}]
  clients: [{vms: "db-*"}]
script: [{after_s: 3, order: vm reboot db-1}, {after_s: 10, forecast: 1}]
check: none
