# A stretched cluster: two rooms, each with hosts and one array node. The VRM, the witness and the
# clients can reach both rooms.
#
#   fusion chaos run the-link-between-rooms-is-cut
datacenter: two-rooms
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
seed: 1
storage: {standby: true}
clusters: [{name: stretched, storage_fault: restart}]

hosts:
  - {name: "a-{}", count: 2, rack: room-a, cores: 16, memory: 128GiB}
  - {name: "b-{}", count: 2, rack: room-b, cores: 16, memory: 128GiB}

vms:
  - {name: "db-{}", count: 3, vcpus: 4, memory: 16GiB, initial_host: [b-1, a-1, a-2]}
  - {name: "web-{}", count: 2, vcpus: 2, memory: 4GiB, initial_host: [a-1, b-2]}
  - {name: archive, vcpus: 4, memory: 16GiB, initial_host: b-2}

clients:
  - {vms: all, every: 1s, durability: disk}

services:
  - name: portal
    needs: [{any: "web-*", takeover: 3s}, {majority: "db-*", takeover: 2s}]
  - name: imaging
    needs: [{all: archive}]
