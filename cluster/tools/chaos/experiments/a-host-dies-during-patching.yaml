# Four hosts with N+1 capacity are patched one at a time. While the first one is booting, the second
# dies, and no host has room for its VMs. Rolling maintenance puts the first host back in service,
# then fails. After the repair, an operator patches the remaining hosts.
experiment: a-host-dies-during-patching
question: How long are VMs down if a host dies while another one is being patched?
scenario: balancing
settle: 5s
duration: 8m
look: 5s

heartbeat: {interval: 2s}
clusters:
  - {name: default}
hosts:
  - {name: "cna-{:02d}", count: 4, cores: 16, memory: 40GiB, boot: 40s}
vms:
  - {name: "web-{:02d}", count: 12, vcpus: 2, memory: 8GiB, boot: 10s}
clients:
  - {vms: ["web-{:02d}"], every: 5s}

orders:
  - {at: 5s, do: "host maintenance roll 'cna-*' --work 20s", may_fail: true}
  - {at: 270s, do: host maintenance roll cna-02 cna-03 cna-04 --work 20s}

faults:
  - {name: power-lost, kind: host_crash, at: 35s, lasts: 1m, targets: cna-02}

hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: edge}
  - {name: no host is left in maintenance, that: hosts_normal == 4, when: end}

expectations:
  - rto_s <= 55s  # the rest of the host's boot, plus a VM's boot
  - alarms of host.roll-maintenance == 1
  - migration_throttle_share == 0%
  - given_up == 0
  - lost_durable_entries == 0
  - violations == 0
