datacenter: three-tiers
platform: none  # quick demo timers
hosts:
  - {name: "a{}", count: 3, rack: r1, cores: 12, mhz: 2600, memory: 48GiB}
  - {name: "b{}", count: 3, rack: r2, cores: 12, mhz: 2600, memory: 48GiB}
vms:
  - {name: "web-{}", count: 3, vcpus: 1, mhz: 2000, memory: 4GiB, boot: 5s}
  - {name: "app-{}", count: 2, vcpus: 2, mhz: 2000, memory: 8GiB, boot: 10s}
  - {name: "db-{}", count: 2, vcpus: 2, mhz: 2000, memory: 12GiB, boot: 20s, restart_priority: high}
  - {name: "batch-{}", count: 6, vcpus: 2, mhz: 2000, memory: 8GiB, boot: 20s, restart_priority: low}
services:
  - name: shop
    needs:
      - {any: "web-*", takeover: 3s}
      - {any: "app-*", takeover: 3s}
      - {primary: "db-*", takeover: 10s}
failure_rates:
  host_crash:
    after: {kind: exponential, mean: 30m}
    lasts: {kind: lognormal, median: 90s, sigma: 0.5}
    rack_share: 0.05
  array_crash: {after: {kind: exponential, mean: 1h}, lasts: {kind: lognormal, median: 20s, sigma: 0.5}}
  vrm_crash: {after: {kind: exponential, mean: 30m}, lasts: 5s}
