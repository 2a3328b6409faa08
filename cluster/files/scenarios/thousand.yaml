# Large scale: 1,000 hosts in ten racks and 10,000 VMs. The hosts are packed into four agent
# processes, so two cores can run them at speed 1 with one heartbeat per second.
datacenter: thousand
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
seed: 1
heartbeat: {interval: 1s, misses: 3}
hosts_per_process: 250

clusters:
  - {name: production, placement: balance}

flavours:
  small: {vcpus: 1, mhz: 2000, memory: 2GiB}
  medium: {vcpus: 2, mhz: 2400, memory: 4GiB}

# Settings shared by all racks are written once, and merged into each entry.
hosts:
  - &rack {name: "cna-{:04d}", count: 100, rack: r01, sockets: 2, cores: 8, mhz: 2600, memory: 128GiB}
  - {<<: *rack, first: 101, rack: r02}
  - {<<: *rack, first: 201, rack: r03}
  - {<<: *rack, first: 301, rack: r04}
  - {<<: *rack, first: 401, rack: r05}
  - {<<: *rack, first: 501, rack: r06}
  - {<<: *rack, first: 601, rack: r07}
  - {<<: *rack, first: 701, rack: r08}
  - {<<: *rack, first: 801, rack: r09}
  - {<<: *rack, first: 901, rack: r10}

vms:
  - name: "web-{:04d}"
    count: 6000
    flavour: small
    workload: {kind: sine, mean: 40, amplitude: 30, period: 10m, phase: spread}
    boot: 10s
  - name: "db-{:04d}"
    count: 2000
    flavour: medium
    workload: {kind: constant, percent: 50}
    cpu: {shares: 4000, reservation: 1GHz}
    boot: 10s
  - name: "batch-{:04d}"
    count: 2000
    flavour: medium
    workload: {kind: bursts, base: 5, peak: 100, mean_gap: 2m, mean_burst: 30s}
    boot: 10s
