# Disaster recovery: a shop is replicated to a second site, so that at most a minute of data can be
# lost.
#
#   fusion chaos run a-site-dies
#   fusion sim two-sites --for 15m --seeds 1..20 --faults random --orders 10s
datacenter: two-sites
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
seed: 1

hosts:
  - {name: "cna-{:02d}", count: 3, cores: 16, mhz: 2400, memory: 64GiB, boot: 20s}

networks:
  port_groups:
    - {name: web, subnet: web}
    - {name: db, subnet: db}
  subnets:
    - {name: web, vlan: 10, network: 10.0.10.0/24}
    - {name: db, vlan: 20, network: 10.0.20.0/24}

vms:
  - {name: "db-{:02d}", count: 2, vcpus: 2, mhz: 2000, memory: 4GiB, boot: 10s, shutdown: 3s, nics: [{port_group: db}]}
  - {name: "web-{:02d}", count: 3, vcpus: 2, mhz: 2000, memory: 2GiB, boot: 5s, shutdown: 2s, nics: [{port_group: web}]}
  - {name: "build-{:02d}", count: 1, vcpus: 2, mhz: 2000, memory: 2GiB, boot: 5s, shutdown: 2s, nics: [{port_group: web}]}

clients:
  - {vms: ["db-{:02d}", "web-{:02d}"], every: 1s}

second_site: {name: second, delay: 5ms, bandwidth: 1Gbit/s}
site_groups:
  - {name: shop, vms: "db-*, web-*", every: 1m, order: [db-*, web-*]}
