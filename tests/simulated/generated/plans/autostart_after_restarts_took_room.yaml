# An autostart was promised the room that HA's restarts took first.
file:
  platform: none
  seed: 709
  datacenter: paris
  clusters:
  - name: main
    placement: pack
    limits: {memory: 90%, vcpus_per_core: 4}
    memory_overcommit: {ratio: 1.5}
    restart_timeout: 45s
  hosts:
  - {name: h1, cluster: main, rack: r1, cores: 16, memory: 14GiB, boot: 20s}
  - {name: h3, cluster: main, rack: r1, cores: 8, memory: 14GiB, boot: 20s}
  vms:
  - {name: web-1, vcpus: 2, memory: 4GiB, boot: 15s, ha: false, autostart: true, autostart_delay: 20s}
  - {name: web-2, vcpus: 2, memory: 2GiB}
  - {name: db-1, vcpus: 2, memory: 2GiB, ha: false, autostart: true, autostart_delay: 20s}
  - {name: db-2, vcpus: 1, memory: 4GiB}
  - {name: cache-1, vcpus: 2, memory: 4GiB}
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
    - name: san-2
      iops: 10000
      service_time: 1ms
      standby: false
      datastores:
      - {name: ds-2, capacity: 1TiB}
      boot: 5s
script:
- {after_s: 15, fault: site_loss, target: paris, lasts_s: 20}
check: none
