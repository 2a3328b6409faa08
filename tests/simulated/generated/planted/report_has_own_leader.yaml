# Oracle report.leaders: report and status have the same leaders.
file:
  platform: none
  seed: 339
  clusters:
  - {name: main}
  hosts:
  - {name: h1, cores: 16, memory: 32GiB}
  vms:
  - {name: db-1, vcpus: 1, memory: 4GiB}
  - {name: db-2, vcpus: 1, memory: 4GiB}
  storage:
    arrays:
    - name: san-2
      datastores:
      - {name: ds-2, capacity: 1TiB}
  networks:
    subnets:
    - {name: lan, vlan: 10, network: 10.0.10.0/24}
    port_groups:
    - {name: lan, subnet: lan}
  security_groups:
  - name: db
    rules: []
  services:
  - name: records
    needs:
    - {primary: db-*}
script:
- {after_s: 3, order: net security-group add ssh}
check: experiment
