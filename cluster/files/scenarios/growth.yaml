# Datastore expansion: databases fill a small datastore in a minute, and a free device is available
# to extend it.
#
#   fusion chaos run a-datastore-fills-up-and-grows
#   fusion up growth --detach; fusion datastore expand gold --device lun-2
datacenter: growth
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
seed: 1

hosts:
  - {name: "cna-{:02d}", count: 3, sockets: 2, cores: 4, mhz: 2600, memory: 64GiB}

storage:
  arrays:
    - name: san-1
      devices: [{name: lun-1, size: 512MiB}, {name: lun-2, size: 64GiB}, {name: lun-3, size: 1TiB}]
      datastores: [{name: gold, devices: [lun-1]}, {name: silver, devices: [lun-3]}]

vms:
  - {name: "db-{}", count: 2, vcpus: 2, mhz: 2000, memory: 4GiB, boot: 5s, volumes: [{size: 40GiB, datastore: gold}]}
  - {name: "web-{}", count: 2, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 5s, volumes: [{size: 20GiB, datastore: silver}]}

clients:
  - {name: orders, vms: "db-{}", every: 500ms, size: 2MiB}
  - {name: visits, vms: "web-{}", every: 1s}
