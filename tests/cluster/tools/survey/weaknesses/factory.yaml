# Five weaknesses: a network on one host only, a VM that restarts after all others, a VLAN that the other
# rack does not carry, a cluster without high availability, and a rule that leaves two hosts.
datacenter: factory
clusters:
  - name: plant
    storage_fault: restart
    restarts_per_host: 1
    rules:
      - {name: licensed, kind: vms-to-hosts, vms: mes, hosts: [h2, h4]}
  - {name: edge, ha: false, storage_fault: restart}
hosts:
  - {name: h1, cluster: plant, rack: r1, cores: 16, mhz: 2600, memory: 64GiB, networks: [office, field]}
  - {name: "h{}", first: 2, count: 2, cluster: plant, rack: r1, cores: 16, mhz: 2600, memory: 64GiB, networks: [office]}
  - {name: "h{}", first: 4, count: 2, cluster: plant, rack: r2, cores: 16, mhz: 2600, memory: 64GiB, networks: [office]}
  - {name: "e{}", count: 2, cluster: edge, rack: r1, cores: 8, mhz: 2600, memory: 32GiB, networks: [office]}
networks:
  port_groups: [{name: office, vlan: 10}, {name: shop, vlan: 30}]
  physical_switches:
    - {name: top-1, racks: r1}
    - {name: top-2, racks: r2, vlans: "10", connected_to: top-1}
flavours:
  one: {vcpus: 1, mhz: 2000, memory: 2GiB}
vms:
  - {name: scada, cluster: plant, flavour: one, initial_host: h1, nics: [{network: field, port_group: office}]}
  - {name: erp, cluster: plant, flavour: one, initial_host: h5, restart_priority: low, nics: &office [{network: office, port_group: office}]}
  - {name: "test-{}", count: 12, cluster: plant, flavour: one, boot: 20s, initial_host: h5, restart_priority: high, nics: *office}
  - {name: shop, cluster: plant, flavour: one, initial_host: h3, nics: [{network: office, port_group: shop}]}
  - {name: mes, cluster: plant, flavour: one, initial_host: h2, nics: *office}
  - {name: gate, cluster: edge, flavour: one, nics: *office}
services:
  - {name: scada, needs: [{all: scada}]}
  - {name: erp, needs: [{all: erp}]}
  - {name: shop, needs: [{all: shop}]}
  - {name: mes, needs: [{all: mes}]}
  - {name: gate, needs: [{all: gate}]}
