# A restarted VRM fetched the black box of a host that had been removed, and crashed.
file:
  platform: none
  seed: 276
  datacenter: paris
  clusters:
  - {name: main}
  hosts:
  - {name: h1, cores: 8, memory: 32GiB}
  - {name: h2, cores: 8, memory: 32GiB, boot: 20s}
  vms:
  - {name: web-1, vcpus: 2, memory: 4GiB}
  memory_profiles:
    own: {}
  storage:
    arrays:
    - name: san-1
      devices:
      - {name: lun-1, size: 2TiB}
      datastores:
      - name: ds-1
        devices: [lun-1]
      boot: 45s
    - name: san-2
      datastores:
      - {name: ds-2, capacity: 1TiB}
    local: []
  networks:
    subnets:
    - {name: lan, vlan: 10, network: 10.0.10.0/24}
    port_groups:
    - {name: lan, subnet: lan}
script:
- {order: host maintenance enter h2 --with-disks}
- {after_s: 6.25, fault: site_loss, target: paris, lasts_s: 3}
- {after_s: 10, order: host maintenance exit h2 --return}
- {after_s: 10, order: host maintenance enter h2}
- {after_s: 1, order: host remove h2}
check: none
