# A service stayed down for ever, since its only sender had moved to the second site before it got
# a response.
file:
  platform: none
  datacenter: paris
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
  vms:
  - {name: web-1, vcpus: 1, memory: 2GiB, boot: 2s}
  - {name: db-1, vcpus: 1, memory: 2GiB, boot: 2s}
  networks: {}
  services: [{name: queries, needs: [{any: web-1}, {any: db-1, over: sql}]}]
  traffic: [{name: sql, from: [web-1], to: [db-1], every: 1s, time_limit: 1s}]
  second_site: {name: lyon}
  site_groups: [{name: front, vms: web-1, every: 30s}]
script:
- {after_s: 10, order: net port down web-1}
- {after_s: 3, fault: site_partition, target: paris, lasts_s: 20}
- {after_s: 10, order: site fail-over front --force}
- {after_s: 3, order: site discard front}
check: none
