# Standby VRM: the active VRM and a host with a hundred VMs fail at the same time.
#
#   fusion chaos run the-vrm-loses-its-machine
datacenter: two-vrms
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
seed: 1
vrm: {standby: true}

clusters:
  - {name: default, restarts_per_host: 16}

hosts:
  - {name: "cna-{:02d}", count: 4, sockets: 2, cores: 32, mhz: 2600, memory: 512GiB}

vms:
  - name: "web-{:03d}"
    count: 400
    vcpus: 1
    mhz: 2000
    memory: 2GiB
    workload: {kind: constant, percent: 20}
    boot: 6s

clients:
  - {vms: [web-001, web-002, web-003, web-004], every: 1s}
