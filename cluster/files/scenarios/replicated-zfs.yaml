# ZFS replication: two Proxmox nodes with a QDevice. Each VM is copied to the other node every five
# minutes, so HA can restart it there, minus its most recent writes.
#
#   fusion chaos run a-node-with-replicated-disks-dies
#   fusion chaos survey replicated-zfs       # which failures lose data?
datacenter: replicated-zfs
seed: 1
platform: proxmox
clusters: [{name: office, quorum: {arbiter: true}}]

hosts:
  - {name: "pve{}", count: 2, cores: 16, memory: 128GiB}

storage:
  local: [{name: zfs, hosts: "pve*", capacity: 2TiB, replication: 5m}]

vms:
  - {name: erp, vcpus: 4, memory: 16GiB, boot: 20s, initial_host: pve1}
  - {name: mail, vcpus: 2, memory: 8GiB, boot: 20s, initial_host: pve2}

clients:
  - {vms: all, every: 1s, durability: disk}

services:
  - {name: orders, needs: [{all: erp}]}
  - {name: post, needs: [{all: mail}]}
