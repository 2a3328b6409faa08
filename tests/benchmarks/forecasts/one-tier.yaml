datacenter: one-tier
platform: none  # quick demo timers
hosts:
  - {name: "a{}", count: 3, rack: r1, cores: 8, mhz: 2600, memory: 32GiB}
  - {name: "b{}", count: 2, rack: r2, cores: 8, mhz: 2600, memory: 32GiB}
vms:
  - {name: "web-{}", count: 4, vcpus: 1, mhz: 2000, memory: 4GiB, boot: 10s}
services:
  - name: site
    needs: [{any: "web-*", takeover: 3s}]
failure_rates:
  host_crash:
    after: {kind: exponential, mean: 20m}
    lasts: {kind: lognormal, median: 1m, sigma: 0.5}
    rack_share: 0.05
  guest_hang: {after: {kind: exponential, mean: 2h}}
