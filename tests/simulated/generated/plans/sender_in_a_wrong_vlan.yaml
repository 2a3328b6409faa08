# The oracles knew no outage from a sender's port, nor a takeover that ends while the report
# awaits open requests.
file:
  platform: none
  seed: 213
  clusters:
  - {name: main, restarts_per_host: 1}
  hosts:
  - name: h1
    cluster: main
    rack: r1
    cores: 8
    memory: 64GiB
    boot: 0s
    nics:
    - {name: eth0}
    - {name: eth1, link: 1Gbit/s}
    - {name: eth2}
  vms:
  - {name: web-1, vcpus: 1, memory: 2GiB}
  - {name: db-1, vcpus: 2, memory: 2GiB}
  - {name: db-2, vcpus: 1, memory: 2GiB}
  - {name: cache-1, vcpus: 1, memory: 2GiB}
  networks:
    subnets:
    - name: lan
      vlan: 10
      network: 10.0.10.0/24
      gateway: 10.0.10.1
      reserved: [10.0.10.2-10.0.10.9]
    port_groups:
    - {name: lan, switch: production, subnet: lan}
  services:
  - name: reporting
    needs:
    - {any: db-2, over: reports}
  - name: archive
    needs:
    - {primary: db-*, takeover: 45s}
  traffic:
  - name: reports
    from: [cache-1]
    to: [db-2]
    time_limit: 8s
script:
- {after_s: 6.25, fault: wrong_vlan, target: cache-1, lasts_s: 12}
- {after_s: 3, order: vm stop db-1}
check: experiment
