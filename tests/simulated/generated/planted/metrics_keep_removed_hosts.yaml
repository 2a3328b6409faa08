# Oracle run: no invariant is violated, and no role or view raises an exception.
file:
  platform: none
  seed: 212
  clusters:
  - {name: main}
  hosts:
  - {name: h1, cores: 16, memory: 32GiB}
  - {name: h3, cores: 8, memory: 32GiB}
  vms: []
  traffic: []
script:
- {after_s: 1, order: host on h3}
- {after_s: 3, order: host maintenance enter h3}
- {after_s: 10, order: host remove h3}
check: none
