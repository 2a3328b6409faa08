# Stress test of fault tolerance with many seeds: 5 hosts and 3 protected VMs, small enough for a
# thousand runs.
#
#   fusion sim pairs --for 6m --seeds 1..1000 --faults aimed --orders 2s --orders-for pairs
#
# Most faults hit a pair while it is starting up, taking a checkpoint, or waiting for its home array
# to decide who owns the VM. The other faults here happen at any time, so that failures overlap.
datacenter: pairs
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
heartbeat: {interval: 1s, misses: 3}

clusters:
  - {name: default, storage_fault: restart}

hosts:
  - {name: "cna-{:02d}", count: 3, rack: r1, cores: 4, mhz: 2000, memory: 12GiB, dom0: none, boot: 5s}
  - {name: "cna-{:02d}", count: 2, first: 4, rack: r2, cores: 4, mhz: 2000, memory: 12GiB, dom0: none, boot: 5s}

storage:
  lease: 4s
  renewal: 1s
  arrays:
    - {name: san-1, datastores: [{name: fast, capacity: 2TiB}]}
    - {name: san-2, datastores: [{name: large, capacity: 20TiB}]}

vms:
  - name: "db-{:02d}"
    count: 2
    vcpus: 1
    mhz: 2000
    memory: 1GiB
    boot: 2s
    shutdown: 1s
    volumes: [{size: 20GiB, datastore: fast}, {size: 100GiB, datastore: large}]
    workload: {kind: constant, percent: 40}
    fault_tolerance: {interval: 200ms, timeout: 1s}
  - name: web-01
    vcpus: 2
    mhz: 2000
    memory: 2GiB
    boot: 2s
    shutdown: 1s
    volumes: [{size: 20GiB, datastore: large}]
    workload: {kind: constant, percent: 20}
    fault_tolerance: {interval: 100ms, timeout: 800ms}

clients:
  - {vms: db-01, every: 500ms, time_limit: 2s, durability: ram}
  - {vms: db-02, every: 500ms, time_limit: 2s}
  - {vms: web-01, every: 500ms, time_limit: 2s, overwrites: true}

traffic:
  - {name: queries, from: web-01, to: "db-{:02d}", port: 5432, every: 5s}
  - {name: copies, from: db-01, to: db-02, port: 5432, every: 5s}

faults:
  host_crash: {after: {kind: exponential, mean: 4m}, lasts: {kind: lognormal, median: 5s, sigma: 0.8}, rack_share: 0.1}
  host_hang: {after: {kind: exponential, mean: 4m}, lasts: {kind: lognormal, median: 3s, sigma: 0.8}}
  vrm_crash: {after: {kind: exponential, mean: 1m}, lasts: {kind: lognormal, median: 2s, sigma: 0.8}}
  array_crash: {after: {kind: exponential, mean: 2m}, lasts: {kind: lognormal, median: 2s, sigma: 0.8}}
  array_hang: {after: {kind: exponential, mean: 4m}, lasts: {kind: lognormal, median: 2s, sigma: 0.8}}
  partition: {after: {kind: exponential, mean: 3m}, lasts: {kind: lognormal, median: 4s, sigma: 0.8}, one_way_share: 0.5}
  slow_link: {after: {kind: exponential, mean: 5m}, lasts: {kind: lognormal, median: 8s, sigma: 0.8}, latency: 300ms, jitter: 600ms}
  lossy_link: {after: {kind: exponential, mean: 5m}, lasts: {kind: lognormal, median: 8s, sigma: 0.8}, loss: 0.3, duplication: 0.3}
  heal: 2m
