# Oracle resume.figures: no figure falls in a resume.
file:
  platform: none
  seed: 840
  clusters:
  - {name: main}
  hosts:
  - {name: h1, cores: 16, memory: 64GiB}
  - {name: h2, cores: 16, memory: 32GiB}
  vms:
  - {name: web-1, vcpus: 1, memory: 2GiB}
  - {name: web-2, vcpus: 2, memory: 4GiB}
  - {name: db-1, vcpus: 2, memory: 4GiB, initial_host: h1}
  - {name: db-2, vcpus: 2, memory: 4GiB}
  - {name: cache-1, vcpus: 1, memory: 2GiB}
  storage:
    arrays:
    - name: san-2
      datastores:
      - {name: ds-2, capacity: 1TiB}
    standby: true
  services:
  - name: shop
    needs:
    - {all: db-*}
  traffic:
  - name: sql
    from: [web-1]
    to: [db-1]
script:
- {after_s: 6.25, fault: power_off, target: h2, lasts_s: 12}
- {after_s: 15.25, resume: true}
check: none
