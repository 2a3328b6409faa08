# Four hosts with room for the loss of one are patched in turn. While the first one boots, the second
# dies, so that its VMs find no room. The rolling maintenance puts its host back in use, and
# fails. After the repair, an operator patches the hosts that remain.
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
  - {name: all VMs run, that: vms_running_share >= 100%, when: edge}
  - {name: no host is left in maintenance, that: hosts_normal == 4, when: end}

expectations:
  - rto_s <= 55s  # the rest of the host's boot, and that of a VM
  - alarms of host.roll-maintenance == 1
  - migration_throttle_share == 0%
  - given_up == 0
  - lost_durable_entries == 0
  - violations == 0
