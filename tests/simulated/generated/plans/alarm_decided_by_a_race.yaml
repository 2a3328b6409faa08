# A heartbeat and the response to a renewal race, so some exact runs raise a brief alarm too.
file:
  platform: none
  seed: 434
  clusters:
  - name: main
    memory_overcommit: {ratio: 1, restart_ratio: 2}
    storage_fault: restart
    restarts_per_host: 1
    shutdown_policy: conditional
  hosts:
  - {name: h1, cluster: main, rack: r1, cores: 8, memory: 32GiB, boot: 20s}
  - {name: h2, cluster: main, rack: r2, cores: 16, memory: 12GiB, boot: 5s}
  - {name: h3, cluster: main, rack: r1, cores: 8, memory: 12GiB, boot: 20s}
  vms:
  - {name: web-1, vcpus: 2, memory: 2GiB}
  - {name: web-2, vcpus: 1, memory: 2GiB}
  - {name: db-1, vcpus: 1, memory: 4GiB}
  memory_profiles:
    own: {}
  storage:
    arrays:
    - name: san-1
      devices:
      - {name: lun-1, size: 2TiB}
      - {name: lun-2, size: 1TiB}
      datastores:
      - name: ds-1
        devices: [lun-1]
      boot: 15s
    pools:
    - {name: duo, like: vsan, hosts: 'h[12]', disks: 1TiB}
  services:
  - name: shop
    needs:
    - {any: web-*, takeover: 3s}
    - {all: db-*}
script:
- {after_s: 6.25, fault: host_crash, target: h3, lasts_s: 12}
- {after_s: 3, order: vm stop web-1}
- {after_s: 3, order: vm start web-1}
- {after_s: 3, order: vm create filled --cluster main --boot 2s --memory-used 75% --memory-profile own
    --start}
- {after_s: 1, fault: array_crash, target: san-1, lasts_s: 12}
check: shortcuts
