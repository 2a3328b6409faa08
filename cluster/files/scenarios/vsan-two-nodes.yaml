# A branch office: a two-host vSAN with a direct cable. Its witness (`arbiter`) is at the main site.
# The first host is the preferred one.
#
#   fusion chaos run the-vsan-cable-breaks
#   fusion chaos run a-vsan-loses-a-host-and-then-its-witness
datacenter: vsan-two-nodes
seed: 1
platform: vsphere

hosts:
  - {name: "esx-{}", count: 2, cores: 16, memory: 128GiB}

storage:
  pools: [{name: vsan, like: vsan, hosts: "esx-*", disks: 4TiB, used: 1TiB}]

vms:
  - {name: files, vcpus: 2, memory: 8GiB, boot: 20s, initial_host: esx-1}
  - {name: pos, vcpus: 2, memory: 8GiB, boot: 20s, initial_host: esx-2}

clients:
  - {vms: all, every: 1s, durability: disk}

services:
  - {name: shares, needs: [{all: files}]}
  - {name: tills, needs: [{all: pos}]}
