# Stress test of hibernation, snapshots, clones, volumes and exports with many seeds: 3 hosts and 4
# VMs, so that a run takes about a second.
#
#   fusion sim images --for 6m --seeds 1..1000 --orders 1s --orders-for images
#
# Each component (hosts, arrays and the VRM) fails about once per run.
datacenter: images
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
heartbeat: {interval: 1s, misses: 3}

hosts:
  - {name: "cna-{:02d}", count: 3, cores: 6, mhz: 2000, memory: 16GiB, dom0: none, boot: 5s}

storage:
  lease: 9s
  renewal: 3s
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
  - name: "web-{:02d}"
    count: 2
    vcpus: 1
    mhz: 2000
    memory: 1GiB
    boot: 2s
    shutdown: 1s
    volumes: [{size: 20GiB, datastore: large}]
    workload: {kind: constant, percent: 20}

clients:
  - {vms: all, every: 500ms, time_limit: 1s}

faults:
  host_crash: {after: {kind: exponential, mean: 3m}, lasts: {kind: lognormal, median: 5s, sigma: 0.8}}
  host_hang: {after: {kind: exponential, mean: 8m}, lasts: {kind: lognormal, median: 5s, sigma: 0.8}}
  vrm_crash: {after: {kind: exponential, mean: 40s}, lasts: {kind: lognormal, median: 2s, sigma: 0.8}}
  array_crash: {after: {kind: exponential, mean: 90s}, lasts: {kind: lognormal, median: 2s, sigma: 0.8}}
  array_hang: {after: {kind: exponential, mean: 4m}, lasts: {kind: lognormal, median: 3s, sigma: 0.8}}
  full_datastore: {after: {kind: exponential, mean: 4m}, lasts: {kind: lognormal, median: 5s, sigma: 0.8}}
  partition: {after: {kind: exponential, mean: 10m}, lasts: {kind: lognormal, median: 8s, sigma: 0.8}, one_way_share: 0.5}
  slow_link: {after: {kind: exponential, mean: 10m}, lasts: {kind: lognormal, median: 10s, sigma: 0.8}, latency: 400ms, jitter: 400ms}
  heal: 3m
