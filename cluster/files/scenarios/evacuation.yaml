# Datastore evacuation while VMs are running: an old array, and a new one with two datastores.
#
#   fusion chaos run a-datastore-is-emptied-under-load
#   fusion up evacuation --detach; fusion datastore evacuate gold
datacenter: evacuation
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
seed: 1

hosts:
  - {name: "cna-{:02d}", count: 3, sockets: 2, cores: 4, mhz: 2600, memory: 64GiB}

storage:
  arrays:
    - {name: san-old, datastores: [{name: gold, capacity: 1TiB}]}
    - {name: san-new, datastores: [{name: silver, capacity: 1TiB}, {name: bronze, capacity: 1TiB}]}

vms:
  - name: "db-{}"
    count: 2
    vcpus: 2
    mhz: 2000
    memory: 4GiB
    boot: 5s
    disk: {iops: 1000, reads: 60%}
    volumes: [{size: 40GiB, datastore: gold}, {size: 100GiB, datastore: gold, thin: false}]
  - {name: "web-{}", count: 2, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 5s, disk: {iops: 200}, volumes: [{size: 20GiB, datastore: gold}]}

clients:
  - {name: orders, vms: "db-{}", every: 20ms, size: 256KiB, volume: "1"}
  - {name: visits, vms: "web-{}", every: 20ms}
