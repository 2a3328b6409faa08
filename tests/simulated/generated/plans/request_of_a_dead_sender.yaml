# A cut link released a request after its sender's host was reset, and an invariant refused it.
file:
  platform: none
  seed: 67
  datacenter: paris
  clusters:
  - name: main
    placement: pack
    quorum: {watchdog: 9s, arbiter: false}
    memory_overcommit: {ratio: 1, restart_ratio: 2}
    restart_timeout: 0s
    restart_in_steps: true
  hosts:
  - {name: h1, cluster: main, rack: r1, cores: 8, memory: 32GiB, boot: 5s}
  - {name: h2, cluster: main, rack: r2, cores: 16, memory: 12GiB, boot: 5s}
  - {name: h3, cluster: main, rack: r1, cores: 8, memory: 12GiB, boot: 0s}
  vms:
  - {name: web-1, cluster: main, vcpus: 2, memory: 4GiB, boot: 2s, shutdown: 2s, initial_host: h2, ha: false,
    autostart: true}
  - {name: web-2, cluster: main, vcpus: 1, memory: 2GiB, boot: 2s, shutdown: 2s, restart_priority: low}
  - name: db-1
    cluster: main
    vcpus: 2
    memory: 4GiB
    boot: 10s
    shutdown: 2s
    initial_host: h2
    ha: false
    autostart: true
    volumes:
    - {size: 2GiB}
    - {size: 1GiB, datastore: ds-2}
    restart_priority: high
  - name: db-2
    cluster: main
    vcpus: 2
    memory: 4GiB
    boot: 2s
    shutdown: 2s
    volumes:
    - {size: 2GiB}
    - {size: 1GiB, datastore: ds-2}
  - {name: cache-1, cluster: main, vcpus: 2, memory: 2GiB, boot: 5s, shutdown: 2s}
  storage:
    renewal: 3s
    lease: 18s
    arrays:
    - name: san-1
      devices:
      - {name: lun-1, size: 2TiB}
      - {name: lun-2, size: 1TiB}
      datastores:
      - name: ds-1
        devices: [lun-1]
      boot: 15s
    - name: san-2
      iops: 10000
      service_time: 1ms
      standby: false
      datastores:
      - {name: ds-2, capacity: 1TiB}
      boot: 15s
  vrm: {standby: true}
  services:
  - name: shop
    objective: 99.9%
    needs:
    - {all: web-*}
    - {at_least: 2, of: db-*}
    wants:
    - {any: cache-1}
  - name: queries
    needs:
    - {any: web-*}
    - {any: db-1, over: sql}
  traffic:
  - name: sql
    from: [web-1]
    to: [db-1]
    port: 5432
    every: 500ms
    request: 2KiB
  second_site: {name: lyon, delay: 20ms, bandwidth: 10Gbit/s, loss: 1%}
  site_groups:
  - name: front
    vms: web-*
    every: 30s
    order: [web-1]
    port_groups: {}
script:
- after_s: 1
  fault: partition
  target: ['h[24]', vrm-2]
  lasts_s: 20
  options:
    peers: ['h[13]', vrm-1]
    planes: [management, storage, migration, service]
check: shortcuts
