datacenter: repairs
platform: none  # quick demo timers
clusters:
  - name: production
    rules:
      - {name: dongles, kind: vms-to-hosts, vms: licence, hosts: [a1, b1]}
hosts:
  - {name: "a{}", count: 4, rack: r1, cores: 12, mhz: 2600, memory: 32GiB}
  - {name: "b{}", count: 4, rack: r2, cores: 12, mhz: 2600, memory: 32GiB}
storage:
  arrays:
    - {name: san-1, datastores: [{name: gold, capacity: 20TiB}]}
    - {name: san-2, datastores: [{name: silver, capacity: 20TiB}]}
vms:
  - {name: "db-{}", count: 2, vcpus: 2, mhz: 2000, memory: 12GiB, boot: 20s, initial_host: [b1, b2], volumes: [{size: 20GiB, datastore: gold}]}
  - {name: licence, vcpus: 1, mhz: 2000, memory: 1GiB, initial_host: a1, volumes: [{size: 20GiB, datastore: silver}]}
  - {name: login, vcpus: 1, mhz: 2000, memory: 8GiB, initial_host: a4, restart_priority: low, volumes: [{size: 20GiB, datastore: gold}]}
  - {name: "batch-{:02d}", count: 16, vcpus: 2, mhz: 2000, memory: 8GiB, boot: 20s, restart_priority: high, volumes: [{size: 20GiB, datastore: silver}]}
services:
  - name: orders
    needs: [{primary: "db-*", takeover: 10s}]
  - name: login
    needs: [{any: login}]
  - name: licences
    needs: [{any: licence}]
failure_rates:
  host_crash:
    after: {kind: exponential, mean: 30m}
    lasts: {kind: lognormal, median: 1m, sigma: 0.5}
    rack_share: 0.05
  array_crash: {after: {kind: exponential, mean: 1h}, lasts: {kind: lognormal, median: 30s, sigma: 0.5}}
