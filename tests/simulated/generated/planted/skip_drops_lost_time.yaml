# Oracle unmeasured.most: no time is unmeasured without a cause.
file:
  platform: none
  seed: 212
  clusters:
  - {name: main}
  hosts:
  - {name: h1, cores: 16, memory: 32GiB}
  - {name: h2, cores: 8, memory: 32GiB}
  vms:
  - {name: web-1, vcpus: 1, memory: 4GiB}
  - {name: db-1, vcpus: 1, memory: 2GiB}
  services:
  - name: shop
    needs:
    - {any: web-*}
  traffic:
  - name: sql
    from: [web-1]
    to: [db-1]
script:
- {after_s: 15, skip_s: 172800}
check: none
