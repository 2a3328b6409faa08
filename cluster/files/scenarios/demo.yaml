# A first look: a small datacenter that uses the main features and fits on a laptop. Two racks of
# four hosts carry forty VMs; the web servers breathe, batch jobs come and go, databases have
# processors reserved, and builds are kept short. Clients write to the ledgers of web servers and
# databases, so that what a failure costs is measured.
datacenter: demo
seed: 1
heartbeat: {interval: 1s, misses: 3}

clusters:
  - {name: production, placement: balance, ha: true, admission: {policy: slots, tolerated_hosts: 1}}

flavours:
  small: {vcpus: 1, mhz: 2000, memory: 2GiB}
  medium: {vcpus: 2, mhz: 2400, memory: 8GiB}
  large: {vcpus: 4, mhz: 2600, memory: 16GiB}

hosts:
  - {name: "cna-{:02d}", count: 4, rack: r1, sockets: 2, cores: 4, mhz: 2600, memory: 128GiB}
  - {name: "cna-{:02d}", count: 4, first: 5, rack: r2, sockets: 2, cores: 4, mhz: 2600, memory: 128GiB}

vms:
  # Diurnal load on a short day, each server at another time of it.
  - name: "web-{:02d}"
    count: 16
    flavour: small
    workload: {kind: sine, mean: 45, amplitude: 40, period: 2m, phase: spread}
    memory_profile: web-server
    boot: 4s
    shutdown: 2s
  # Steady, and sure of their processors whatever the neighbours do.
  - name: "db-{:02d}"
    count: 8
    flavour: medium
    workload: {kind: constant, percent: 60}
    cpu: {shares: 4000, reservation: 2GHz}
    restart_priority: high
    memory_profile: database
    boot: 4s
    shutdown: 2s
  # Nothing for a while, then everything.
  - name: "batch-{:02d}"
    count: 10
    flavour: large
    workload: {kind: bursts, base: 5, peak: 100, mean_gap: 40s, mean_burst: 20s}
    cpu: {shares: 1000}
    memory_profile: java-heap
    boot: 4s
    shutdown: 2s
  # Would take all they can get, so a limit holds them.
  - name: "build-{:02d}"
    count: 6
    flavour: medium
    workload: {kind: step, levels: [{at: 0s, percent: 20}, {at: 30s, percent: 100}, {at: 90s, percent: 50}]}
    cpu: {limit: 2GHz}
    boot: 4s
    shutdown: 2s

clients:
  - {vms: ["web-{:02d}", "db-{:02d}"], every: 500ms}
