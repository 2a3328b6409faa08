# A resume warned that a service wasn't responding, although its VM had just booted.
file:
  platform: none
  seed: 860
  clusters:
  - name: main
    memory_overcommit: {ratio: 1.5}
  hosts:
  - {name: h1, cluster: main, rack: r1, cores: 16, memory: 32GiB, boot: 20s}
  - {name: h2, cluster: main, rack: r2, cores: 8, memory: 32GiB, boot: 0s}
  vms:
  - {name: web-1, vcpus: 1, memory: 2GiB, boot: 2s}
  - {name: db-1, vcpus: 2, memory: 4GiB, boot: 5s}
  - {name: db-2, vcpus: 1, memory: 4GiB, boot: 2s}
  - {name: cache-1, vcpus: 2, memory: 2GiB, boot: 5s}
  storage:
    local:
    - {name: ssd, hosts: h*, capacity: 500GiB, used: 100GiB}
    pools:
    - {name: duo, like: vsan, hosts: 'h[12]', disks: 1TiB}
  services:
  - name: shop
    needs:
    - {all: web-*}
    - {at_least: 2, of: db-*}
  - name: reporting
    needs:
    - {any: db-2, over: reports}
  traffic:
  - name: reports
    from: [cache-1]
    to: [db-2]
    every: 2s
script:
- {after_s: 0.5, fault: reboot, target: h2}
- {after_s: 1, resume: true}
check: none
