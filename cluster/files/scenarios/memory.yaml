# Stress test of memory overcommitment, hot plug and guest faults with many seeds: 4 hosts and 8 VMs
# with more memory than the hosts have, so that hosts swap.
#
#   fusion sim memory --for 8m --seeds 1..1000 --orders 1s --orders-for memory
#
# Operators resize, move, hibernate and snapshot running VMs while faults hit hosts, arrays, guests
# and the VRM. The last three minutes of a run are fault-free.
datacenter: memory
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
heartbeat: {interval: 1s, misses: 3}

clusters:
  - {name: default, memory_overcommit: {ratio: 2.5}, guest_numa: true, storage_fault: restart}

hosts:
  - {name: "cna-{:02d}", count: 4, sockets: 2, cores: 4, mhz: 2000, memory: 4GiB, dom0: none, boot: 10s, numa_nodes: 2}

storage:
  lease: 9s
  renewal: 3s
  arrays:
    - {name: san-1, datastores: [{name: fast, capacity: 2TiB}]}
    - {name: san-2, datastores: [{name: large, capacity: 20TiB}]}

vms:
  - name: "db-{:02d}"
    count: 3
    vcpus: 2
    mhz: 2000
    memory: 3GiB
    memory_profile: database
    memory_reservation: 70%
    boot: 4s
    shutdown: 2s
    volumes: [{size: 20GiB, datastore: fast}, {size: 100GiB, datastore: large}]
    workload: {kind: constant, percent: 70}
  - name: "web-{:02d}"
    count: 3
    vcpus: 1
    mhz: 2000
    memory: 2GiB
    memory_profile: windows-desktop
    auto_scale: 1..3
    boot: 4s
    shutdown: 2s
    volumes: [{size: 20GiB, datastore: large}]
    workload: {kind: sine, mean: 50, amplitude: 45, period: 4m, phase: spread}
  - name: "old-{:02d}"
    count: 2
    vcpus: 2
    mhz: 2000
    memory: 3GiB
    memory_profile: database
    guest: windows
    on_guest_fault: leave
    boot: 4s
    shutdown: 2s
    volumes: [{size: 20GiB, datastore: fast}]
    workload: {kind: step, levels: [{at: 0s, percent: 10}, {at: 2m, percent: 90}, {at: 4m, percent: 20}]}

clients:
  - {vms: all, every: 2s}

faults:
  host_crash: {after: {kind: exponential, mean: 12m}, lasts: {kind: lognormal, median: 15s, sigma: 0.8}}
  host_hang: {after: {kind: exponential, mean: 20m}, lasts: {kind: lognormal, median: 8s, sigma: 0.8}}
  slow_host: {after: {kind: exponential, mean: 20m}, lasts: {kind: lognormal, median: 40s, sigma: 0.8}, percent: 60}
  vrm_crash: {after: {kind: exponential, mean: 2m}, lasts: {kind: lognormal, median: 3s, sigma: 0.8}}
  array_crash: {after: {kind: exponential, mean: 8m}, lasts: {kind: lognormal, median: 8s, sigma: 0.8}}
  array_hang: {after: {kind: exponential, mean: 8m}, lasts: {kind: lognormal, median: 8s, sigma: 0.8}}
  partition: {after: {kind: exponential, mean: 20m}, lasts: {kind: lognormal, median: 15s, sigma: 0.8}, one_way_share: 0.5}
  guest_crash: {after: {kind: exponential, mean: 15m}}
  guest_hang: {after: {kind: exponential, mean: 15m}}
  load_burst: {after: {kind: exponential, mean: 15m}, lasts: {kind: lognormal, median: 30s, sigma: 0.8}, percent: 60}
  guest_memory_hog: {after: {kind: exponential, mean: 15m}, lasts: {kind: lognormal, median: 30s, sigma: 0.8}, rate: 500MB/s}
  heal: 3m
