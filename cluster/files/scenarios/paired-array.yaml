# Storage array with a standby node: databases write continuously, and clients check that no write
# is lost.
#
#   fusion chaos run an-array-loses-its-machine
datacenter: paired-array
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
seed: 1
storage: {standby: true}

hosts:
  - {name: "cna-{:02d}", count: 4, sockets: 2, cores: 16, mhz: 2600, memory: 256GiB}

vms:
  - name: "db-{:02d}"
    count: 24
    vcpus: 2
    mhz: 2000
    memory: 8GiB
    workload: {kind: constant, percent: 30}
    boot: 6s
    disk: {iops: 500, reads: 60%}

clients:
  - {vms: ["db-{:02d}"], every: 500ms, durability: disk}
