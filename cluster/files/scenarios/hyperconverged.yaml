# Disks on hosts: five hosts keep three copies of all data in one pool, as FusionStorage does. If
# any host dies, writes stall on all VMs for a few seconds, and its data is rebuilt on the other
# hosts after five minutes. The pool loses quorum if two of the first three hosts are lost.
#
#   fusion chaos survey hyperconverged
datacenter: hyperconverged
platform: none  # quick demo timers; without this line, failovers and boots take realistic times

hosts:
  - {name: "cna-{:02d}", count: 5, sockets: 2, cores: 8, memory: 64GiB}

storage:
  pools:
    - {name: tank, like: fusionstorage, hosts: "cna-*", disks: 1TiB, used: 100GiB}

vms:
  - {name: "db-{:02d}", count: 2, vcpus: 2, memory: 8GiB, initial_host: [cna-01, cna-04]}
  - {name: "web-{:02d}", count: 6, vcpus: 1, memory: 2GiB}

clients:
  - {name: orders, vms: ["db-{:02d}"]}
  - {name: visits, vms: [web-01], durability: ram}

services:
  - {name: shop, needs: [{any: "web-*"}, {any: "db-*"}]}
