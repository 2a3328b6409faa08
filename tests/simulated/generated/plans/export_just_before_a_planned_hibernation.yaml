# The oracle expected a VM to run whose hibernation was due during the launch of the export.
file:
  platform: none
  seed: 146
  clusters:
  - {name: main}
  hosts:
  - {name: h1, cores: 8, memory: 32GiB}
  - {name: h2, cores: 16, memory: 32GiB}
  - {name: h3, cores: 16, memory: 32GiB}
  vms:
  - {name: web-1, vcpus: 1, memory: 4GiB}
  - {name: db-1, vcpus: 1, memory: 2GiB, initial_host: h2}
  - {name: db-2, vcpus: 2, memory: 2GiB}
  - name: cache-1
    vcpus: 1
    memory: 4GiB
    boot: 2s
    hibernation: {at: '20:00'}
    volumes:
    - {size: 1GiB}
  starts_at: 2026-03-02 19:59
  storage:
    arrays:
    - name: san-2
      datastores:
      - {name: ds-2, capacity: 1TiB}
    local:
    - {name: ssd, hosts: h*, capacity: 500GiB}
  services:
  - name: shop
    needs:
    - {at_least: 2, of: db-*}
script:
- {after_s: 3, order: vm create extra --cluster main --boot 2s --start}
- {after_s: 1, order: vm reboot cache-1}
- {after_s: 10, order: vm migrate cache-1 --with-disks}
- {after_s: 10, order: array switch san-1}
check: export

