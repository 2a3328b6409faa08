# A three-tier shop (web servers, application servers and a database) on two racks of four hosts.
datacenter: shop
platform: fusioncompute  # or vsphere, or proxmox
hosts:
  - {name: "cna-a{}", count: 4, rack: a, sockets: 2, cores: 8, mhz: 2600, memory: 128GiB}
  - {name: "cna-b{}", count: 4, rack: b, sockets: 2, cores: 8, mhz: 2600, memory: 128GiB}
vms:
  - {name: "web-{:02d}", count: 4, vcpus: 2, mhz: 2000, memory: 4GiB, boot: 15s}
  - {name: "app-{:02d}", count: 3, vcpus: 4, mhz: 2000, memory: 8GiB, boot: 30s}
  - {name: db, vcpus: 8, mhz: 2600, memory: 32GiB, boot: 40s, restart_priority: high}
traffic:
  - {name: api, from: "web-{:02d}", to: ["app-{:02d}"], port: 8080, every: 1s}
  - {name: sql, from: "app-{:02d}", to: db, port: 5432, every: 1s}
clients:
  - {vms: ["web-{:02d}"], every: 1s}
services:
  - name: shop
    needs: [{any: "web-*", takeover: 3s}, {any: "app-*", over: api}, {any: db, over: sql}]
    objective: 99.95%
