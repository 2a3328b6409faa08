# High availability: what happens to VMs and acknowledged writes when hosts, the VRM, arrays and
# links fail. Two clusters share two arrays. Production reacts to every fault (an isolated host
# stops its VMs, and VMs that lose their storage restart elsewhere), while development waits for the
# fault to clear. Each cluster has enough capacity to lose one host.
#
#   fusion sim ha --for 20m --seeds 1..1000 --faults random
datacenter: ha
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
seed: 1
heartbeat: {interval: 2s, misses: 3}

clusters:
  - name: production
    admission: {policy: slots, tolerated_hosts: 1}
    isolation_response: stop
    storage_fault: restart
  - name: development

flavours:
  small: {vcpus: 1, mhz: 2000, memory: 2GiB}
  medium: {vcpus: 2, mhz: 2000, memory: 4GiB}

hosts:
  - {name: "cna-{:02d}", cluster: production, count: 4, rack: r1, sockets: 2, cores: 4, mhz: 2600, memory: 64GiB}
  - {name: "cna-{:02d}", cluster: development, count: 4, first: 5, rack: r2, sockets: 2, cores: 4, mhz: 2600, memory: 64GiB}

# A lease lasts three renewal intervals; it takes about as long to detect a dead host.
storage:
  lease: 9s
  renewal: 3s
  arrays:
    - {name: san-1, iops: 5000, datastores: [{name: fast, capacity: 2TiB}]}
    - {name: san-2, iops: 1000, service_time: 4ms, datastores: [{name: large, capacity: 20TiB}]}

vms:
  # These restart first after a failure, and depend on both arrays.
  - name: "db-{:02d}"
    cluster: production
    count: 6
    flavour: medium
    workload: {kind: constant, percent: 40}
    volumes: [{size: 20GiB, datastore: fast}, {size: 200GiB, datastore: large}]
    restart_priority: high
    boot: 8s
    shutdown: 4s
  - name: "web-{:02d}"
    cluster: production
    count: 14
    flavour: small
    workload: {kind: sine, mean: 40, amplitude: 30, period: 5m, phase: spread}
    volumes: [{size: 20GiB, datastore: fast}]
    boot: 6s
    shutdown: 3s
  - name: "dev-{:02d}"
    cluster: development
    count: 16
    flavour: small
    workload: {kind: bursts, base: 5, peak: 90, mean_gap: 2m, mean_burst: 30s}
    volumes: [{size: 40GiB, datastore: large}]
    restart_priority: low
    boot: 6s
    shutdown: 3s
  # These stay down if their host dies.
  - name: "scratch-{:02d}"
    cluster: development
    count: 4
    flavour: small
    volumes: [{size: 40GiB, datastore: large}]
    ha: false
    boot: 6s
    shutdown: 3s

clients:
  - {name: orders, vms: [db-01, db-02, db-03, db-04], every: 2s, size: 8KiB}
  - {name: visits, vms: [web-01, web-02], every: 2s, size: 4KiB, durability: ram}
  - {name: builds, vms: [dev-01, dev-02], every: 2s, size: 4KiB}
