# Disks on hosts: five hosts keep three copies of all data in one pool, as FusionStorage does. The
# death of any host stalls the writes of all VMs for some seconds, and its data is rebuilt on the
# others after five minutes. Without two of the first three hosts, the pool has no quorum.
#
#   fusion chaos survey hyperconverged
datacenter: hyperconverged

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
