# The forecast ended between a restart and its first answer, so the service seemed to stay down.
file:
  platform: none
  seed: 347
  datacenter: paris
  clusters:
  - {name: main}
  hosts:
  - {name: h1, cluster: main, rack: r1, cores: 16, memory: 32GiB, boot: 0s}
  - {name: h2, cluster: main, rack: r2, cores: 16, memory: 64GiB, boot: 20s}
  - {name: h3, cluster: main, rack: r1, cores: 16, memory: 64GiB, boot: 5s}
  vms:
  - {name: web-1, cluster: main, vcpus: 2, memory: 2GiB, boot: 2s, shutdown: 2s}
  - {name: web-2, cluster: main, vcpus: 2, memory: 2GiB, boot: 10s, shutdown: 2s}
  - {name: db-1, cluster: main, vcpus: 2, memory: 4GiB, boot: 5s, shutdown: 2s}
  - {name: db-2, cluster: main, vcpus: 1, memory: 2GiB, boot: 10s, shutdown: 2s}
  - {name: cache-1, cluster: main, vcpus: 1, memory: 2GiB, boot: 5s, shutdown: 2s}
  vrm: {standby: true}
  clients:
  - name: user
    vms: [web-1, db-1]
    every: 500ms
    time_limit: 1s
    durability: ram
    port: 80
    volume: 0
    overwrites: true
  services:
  - name: shop
    objective: 99.9%
    needs:
    - {all: web-*}
    - {any: db-1}
  - name: records
    needs:
    - {majority: db-*, takeover: 10s}
script:
- fault: bandwidth
  target: h3
  lasts_s: 40
  options: {direction: both, bandwidth: 1Mbit/s}
- {after_s: 1, fault: gateway_hang, lasts_s: 20}
- {after_s: 3, fault: host_crash, target: h3, lasts_s: 12}
check: forecast
