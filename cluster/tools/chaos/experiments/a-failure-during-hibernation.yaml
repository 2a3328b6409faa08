# All VMs are hibernated in the evening, and a host dies halfway through. Its web servers have saved
# their memory to the array by then, but its databases haven't, so they boot elsewhere from their
# disks. The other VMs wake in the morning. The report shows the states of all VMs.
experiment: a-failure-during-hibernation
question: What do I lose if a host dies while its VMs are hibernating?
scenario: demo
settle: 10s
duration: 100s

hosts:
  - {name: "cna-{:02d}", count: 4, cores: 12, mhz: 2600, memory: 64GiB}
vms:
  - {name: "web-{:02d}", count: 8, flavour: small, boot: 4s, memory_profile: web-server}
  - {name: "db-{:02d}", count: 4, flavour: medium, boot: 4s, memory_profile: database}
clients:
  - {vms: ["web-{:02d}", "db-{:02d}"], every: 500ms}

orders:
  - {at: 10s, hibernate: "*", may_fail: true}     # fails for the dead host's VMs
  - {at: 60s, wake: "*"}

faults:
  - {name: power-lost, kind: host_crash, at: 16s, lasts: 60s, targets: {host_of: db-01}}

hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: end}

expectations:
  - lost_durable_entries == 0
  - given_up == 0
  - violations == 0
