# Oracle run: no invariant is violated, and no role or view raises an exception.
file:
  platform: none
  seed: 860
  clusters:
  - {name: main}
  hosts:
  - {name: h1, cores: 16, memory: 32GiB}
  - {name: h2, cores: 16, memory: 32GiB}
  - {name: h3, cores: 8, memory: 64GiB}
  vms:
  - {name: web-1, vcpus: 2, memory: 4GiB}
  - {name: web-2, vcpus: 1, memory: 4GiB}
  - {name: db-1, vcpus: 2, memory: 2GiB}
  services:
  - name: queries
    needs:
    - {any: db-1, over: sql}
  traffic:
  - name: sql
    from: [web-1]
    to: [db-1]
script:
- {order: vm stop db-1}
- {after_s: 3, order: vm migrate web-1}
check: none
