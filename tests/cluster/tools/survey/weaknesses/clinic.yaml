# Five weaknesses: a GPU in one host only, a VM without high availability, databases on one array, a
# host with a single uplink, and databases in one rack.
datacenter: clinic
clusters:
  - {name: main, storage_fault: restart}
hosts:
  - {name: n1, rack: r1, cores: 16, mhz: 2600, memory: 96GiB, nics: &two [{name: eth0, link: 10Gbit/s}, {name: eth1, link: 10Gbit/s}], gpus: {model: t4, passthrough: 1}}
  - {name: "n{}", first: 2, count: 4, rack: r1, cores: 16, mhz: 2600, memory: 96GiB, nics: *two}
  - {name: n6, rack: r2, cores: 16, mhz: 2600, memory: 96GiB}
networks: {}
storage:
  arrays:
    - {name: old, datastores: [{name: slow, capacity: 4TiB}]}
    - {name: new, datastores: [{name: fast, capacity: 8TiB}]}
flavours:
  small: {vcpus: 2, mhz: 2400, memory: 4GiB}
  large: {vcpus: 2, mhz: 2400, memory: 16GiB}
vms:
  - {name: "records-{}", count: 2, flavour: large, initial_host: [n2, n5], volumes: [{size: 100GiB, datastore: slow}]}
  - {name: images, flavour: small, gpu: t4, volumes: &new [{size: 40GiB, datastore: fast}]}
  - {name: login, flavour: small, ha: false, initial_host: n2, volumes: *new}
  - {name: labs, flavour: small, initial_host: n6, volumes: *new}
  - {name: "office-{}", count: 8, flavour: small, volumes: *new}
services:
  - {name: records, needs: [{primary: "records-*", takeover: 5s}]}
  - {name: images, needs: [{all: images}]}
  - {name: login, needs: [{all: login}]}
  - {name: labs, needs: [{all: labs}, {service: login}]}
