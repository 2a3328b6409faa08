datacenter: small
platform: none
heartbeat: {interval: 1s, misses: 3}
clusters:
  - {name: production}
hosts:
  - {name: "cna-{:02d}", count: 3, rack: r1, cores: 8, mhz: 2600, memory: 64GiB, power: [100, 110, 120, 130, 140, 150, 160, 170, 180, 190, 200]}
vms:
  - {name: "web-{:02d}", count: 3, vcpus: 2, mhz: 2000, memory: 4GiB, boot: 2s, workload: {kind: constant, percent: 40}}
clients:
  - {vms: all, every: 500ms}
