# After a failback during another outage, a takeover was dated from the failover, and so overdue.
file:
  platform: none
  hosts: [{name: "h{}", count: 3, cores: 8, memory: 32GiB}]
  vms:
  - {name: web-1, vcpus: 1, memory: 2GiB, boot: 2s, shutdown: 2s, initial_host: h1}
  - {name: web-2, vcpus: 1, memory: 2GiB, boot: 10s, shutdown: 2s, initial_host: h2}
  - {name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h3}
  services: [{name: shop, needs: [{any: web-*, takeover: 15s}, {all: db-*}]}]
  second_site: {name: lyon, delay: 20ms}
  site_groups: [{name: front, vms: web-*, every: 30s, order: [web-1]}]
script:
- {after_s: 0.5, fault: partition, target: h3, lasts_s: 30, options: {planes: [service]}}
- {after_s: 3, order: site fail-over front}
- {after_s: 3, order: site fail-back front}
check: none
