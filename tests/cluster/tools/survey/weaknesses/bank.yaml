# Five weaknesses: a majority in one rack, a rule that keeps a pair on one host, a VM that fits on one
# host only, a guest that boots for longer than its objective allows, and VMs that stay on an isolated
# host.
datacenter: bank
clusters:
  - name: production
    storage_fault: restart
    rules:
      - {name: low-latency, kind: keep-together, vms: "pay-*"}
hosts:
  - {name: big, rack: r3, cores: 16, mhz: 2600, memory: 128GiB}
  - {name: "a{}", count: 3, rack: r1, cores: 12, mhz: 2600, memory: 40GiB}
  - {name: "b{}", count: 3, rack: r2, cores: 12, mhz: 2600, memory: 40GiB}
vms:
  - {name: "ledger-{}", count: 3, vcpus: 2, mhz: 2400, memory: 8GiB, boot: 20s, initial_host: [a1, a2, b1]}
  - {name: core, vcpus: 4, mhz: 2400, memory: 12GiB, boot: 4m, initial_host: a3}
  - {name: "pay-{}", count: 2, vcpus: 1, mhz: 2400, memory: 4GiB, boot: 15s, initial_host: b2}
  - {name: fraud, vcpus: 4, mhz: 2400, memory: 48GiB, boot: 20s, initial_host: big}
services:
  - {name: ledger, needs: [{majority: "ledger-*", takeover: 3s}]}
  - {name: core, needs: [{all: core}, {service: ledger}], objective: 99.999%}
  - {name: payments, needs: [{any: "pay-*", takeover: 2s}]}
  - {name: fraud, needs: [{all: fraud}]}
