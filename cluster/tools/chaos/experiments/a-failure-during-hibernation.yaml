# In the evening all VMs are hibernated. A host dies in the middle of it: its web servers have their
# memory on the array by then, its databases do not, so these boot elsewhere from their disks. In the
# morning the others wake. The report has the states of all VMs.
experiment: a-failure-during-hibernation
question: What do I lose if a host dies while its VMs hibernate?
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
  - {at: 10s, hibernate: "*", may_fail: true}     # those of the host that dies
  - {at: 60s, wake: "*"}

faults:
  - {name: power-lost, kind: host_crash, at: 16s, lasts: 60s, targets: {host_of: db-01}}

hypotheses:
  - {name: all VMs run, that: vms_running_share >= 100%, when: end}

expectations:
  - lost_durable_entries == 0
  - given_up == 0
  - violations == 0
