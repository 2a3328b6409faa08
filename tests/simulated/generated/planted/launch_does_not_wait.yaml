# Oracle launch: after a launch, services whose guests work are up, and silent ones have a warning.
file:
  platform: none
  seed: 296
  clusters:
  - {name: main}
  hosts:
  - {name: h1, cores: 8, memory: 32GiB}
  vms:
  - {name: web-1, vcpus: 2, memory: 4GiB}
  - {name: db-1, vcpus: 2, memory: 4GiB}
  - {name: cache-1, vcpus: 2, memory: 2GiB}
  storage:
    arrays:
    - name: san-2
      datastores:
      - {name: ds-2, capacity: 1TiB}
  services:
  - name: shop
    needs:
    - {any: web-*}
script: []
check: none
