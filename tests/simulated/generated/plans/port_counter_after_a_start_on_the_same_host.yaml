# A new port showed the bytes of the former one until a rate changed, so they were counted twice.
file:
  platform: none
  seed: 228
  clusters:
  - {name: main}
  hosts:
  - {name: h1, cores: 16, memory: 32GiB, migration_network: 1Gbit/s}
  - {name: h2, cores: 8, memory: 32GiB}
  - {name: h3, cores: 16, memory: 14GiB}
  vms:
  - {name: web-1, vcpus: 1, memory: 2GiB}
  - name: web-2
    vcpus: 2
    memory: 2GiB
    boot: 2s
    nics:
    - {port_group: lan}
  - name: db-1
    vcpus: 1
    memory: 2GiB
    boot: 2s
    nics:
    - {port_group: lan}
  hosts_per_process: 2
  storage: {lease: 18s}
  networks:
    subnets:
    - {name: lan, vlan: 10, network: 10.0.10.0/24}
    port_groups:
    - {name: lan, subnet: lan}
  traffic:
  - {name: backup, kind: bulk, from: db-1, to: web-2}
script:
- {after_s: 3, order: vm stop db-1}
- {after_s: 3, order: vm migrate web-1}
- {after_s: 3, order: vm start db-1}
- {after_s: 0.5, fault: host_crash, target: h2, lasts_s: 12}
- {after_s: 3, order: vm migrate web-2}
check: none
