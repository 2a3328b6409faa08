# The quiet-time audit missed the healing of a power cut, which ends only when its hosts are back.
file:
  platform: none
  seed: 846
  datacenter: paris
  clusters:
  - {name: main}
  hosts:
  - {name: h1, cores: 8, memory: 32GiB}
  memory_profiles: {}
  vrm: {needed_for_ha: false}
  storage:
    arrays:
    - name: san-1
      devices:
      - {name: lun-1, size: 2TiB}
      datastores:
      - name: ds-1
        devices: [lun-1]
      boot: 45s
script:
- {after_s: 1, fault: site_loss, target: paris, lasts_s: 20}
check: none
