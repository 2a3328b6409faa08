# Two redundant switches: three hosts each have one NIC per switch, and both NICs carry all planes.
# The array, the VRM and the users are also connected to both switches.
#
#   fusion chaos run both-switches-are-updated-in-turn
#   fusion chaos survey redundant-switches       # is there still a single point of failure?
datacenter: redundant-switches
seed: 1
platform: vsphere

hosts:
  - name: "esx-{}"
    count: 3
    rack: room
    cores: 16
    memory: 128GiB
    nics:
      - {name: vmnic0, planes: [management, storage, migration]}
      - {name: vmnic1, planes: [management, storage, migration]}

networks:
  physical_switches:
    - {name: sw-a, racks: [room]}
    - {name: sw-b, racks: [room], connected_to: [sw-a]}

storage: {standby: true}

vms:
  - {name: files, vcpus: 4, memory: 16GiB}
  - {name: "web-{}", count: 2, vcpus: 2, memory: 4GiB}

clients:
  - {vms: all, every: 1s, durability: disk}

services:
  - {name: shares, needs: [{all: files}]}
  - {name: intranet, needs: [{any: "web-*", takeover: 3s}]}
