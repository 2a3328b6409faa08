# A first look: a small datacenter that uses the main features and fits on a laptop. Two racks of
# four hosts run forty VMs: web server load rises and falls, batch jobs come and go, databases have
# reserved CPU, and builds are capped. Clients write to the ledgers on the web servers and databases
# to measure the impact of a failure.
datacenter: demo
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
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
  # A daily load cycle on a shortened day, with each server peaking at a different time.
  - name: "web-{:02d}"
    count: 16
    flavour: small
    workload: {kind: sine, mean: 45, amplitude: 40, period: 2m, phase: spread}
    memory_profile: web-server
    boot: 4s
    shutdown: 2s
  # Steady load, with CPU guaranteed no matter what the other VMs do.
  - name: "db-{:02d}"
    count: 8
    flavour: medium
    workload: {kind: constant, percent: 60}
    cpu: {shares: 4000, reservation: 2GHz}
    restart_priority: high
    memory_profile: database
    boot: 4s
    shutdown: 2s
  # Idle for a while, then flat out.
  - name: "batch-{:02d}"
    count: 10
    flavour: large
    workload: {kind: bursts, base: 5, peak: 100, mean_gap: 40s, mean_burst: 20s}
    cpu: {shares: 1000}
    memory_profile: java-heap
    boot: 4s
    shutdown: 2s
  # These would use all the CPU they can get, so they have a limit.
  - name: "build-{:02d}"
    count: 6
    flavour: medium
    workload: {kind: step, levels: [{at: 0s, percent: 20}, {at: 30s, percent: 100}, {at: 90s, percent: 50}]}
    cpu: {limit: 2GHz}
    boot: 4s
    shutdown: 2s

clients:
  - {vms: ["web-{:02d}", "db-{:02d}"], every: 500ms}
