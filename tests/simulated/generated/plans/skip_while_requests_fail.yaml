# Requests of a sender that clients could not reach either counted as answered in skipped time.
file:
  platform: none
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
  networks:
    switches: [{name: production, vlans: 1-4094}]
    subnets: [{name: lan, vlan: 10, network: 10.0.10.0/24, gateway: 10.0.10.1}]
    port_groups: [{name: lan, switch: production, subnet: lan}]
  vms:
    - {name: "web-{}", count: 2, vcpus: 1, memory: 2GiB, boot: 2s, nics: [{port_group: lan}]}
    - {name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, nics: [{port_group: lan}]}
  services: [{name: queries, needs: [{any: "web-*"}, {any: db-1, over: sql}]}]
  traffic: [{name: sql, from: [web-1], to: [db-1], port: 5432, every: 1s, time_limit: 1s}]
script: [{after_s: 3, fault: wrong_vlan, target: web-1, lasts_s: 150}, {after_s: 1, skip_s: 150}]
check: exact-run
