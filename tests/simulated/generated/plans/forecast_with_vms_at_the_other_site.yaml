# A forecast called a service down, without a note, whose VM ran at the other site.
file:
  platform: none
  datacenter: paris
  hosts: [{name: "h{}", count: 3, cores: 8, memory: 32GiB}]
  vms: [{name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h1}]
  services: [{name: records, needs: [{any: db-1}]}]
  second_site: {name: lyon}
  site_groups: [{name: back, vms: db-1, every: 30s}]
script:
  - {after_s: 5, fault: site_partition, target: paris, lasts_s: 20}
  - {after_s: 3, order: site fail-over back --force}
check: forecast
