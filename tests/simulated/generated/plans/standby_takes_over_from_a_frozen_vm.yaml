# The alarm about a frozen primary stayed after its standby had taken over.
file:
  platform: none
  seed: 530
  clusters:
  - {name: main, placement: pack}
  hosts:
  - {name: h1, rack: r1, cores: 8, memory: 64GiB}
  - {name: h2, cores: 16, memory: 64GiB}
  - {name: h3, rack: r1, cores: 16, memory: 32GiB}
  vms:
  - name: web-1
    vcpus: 2
    memory: 4GiB
    fault_tolerance: {timeout: 1500ms}
  storage:
    arrays:
    - name: san-1
      devices:
      - {name: lun-1, size: 2TiB}
      datastores:
      - name: ds-1
        devices: [lun-1]
    standby: true
script:
- {after_s: 3, fault: vrm_hang, lasts_s: 40}
- after_s: 1
  fault: partition
  target: ['h[24]', san-1-b, arbiter]
  lasts_s: 40
  options:
    peers: ['h[13]', san-1-a]
    planes: [management, storage, migration, service]
    direction: both
check: none

