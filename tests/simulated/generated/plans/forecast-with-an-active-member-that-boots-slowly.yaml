file:
  platform: none
  hosts: [{name: "h{}", count: 3, cores: 8, memory: 32GiB}]
  vms:
    - {name: db-1, vcpus: 1, memory: 2GiB, boot: 25s, initial_host: h1}
    - {name: db-2, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h2}
    - {name: web-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h2}
  guest_clusters: [{name: orders, vms: "db-*", volume: {size: 1GiB}}]
  clients: [{name: buyer, guest_cluster: orders}]
  services: [{name: records, needs: [{primary: "db-*", takeover: 15s}]}]
script:
  - {after_s: 3, order: guest-cluster switch orders}
check: forecast
