# A report that had waited for the VRM counted as a later sign of life, and shortened rto_s.
file:
  platform: none
  seed: 615
  clusters:
  - {name: main}
  hosts:
  - {name: h1, cores: 16, memory: 64GiB}
  vms:
  - {name: db-2, vcpus: 1, memory: 4GiB}
  storage:
    lease: 18s
    arrays:
    - name: san-2
      datastores:
      - {name: ds-2, capacity: 1TiB}
  traffic: []
script:
- {after_s: 3, fault: vrm_hang, lasts_s: 3}
- {after_s: 1, order: vm set db-2 --cpu-shares 2000}
- {after_s: 0.5, fault: host_hang, target: 'h[12]', lasts_s: 20}
check: experiment
