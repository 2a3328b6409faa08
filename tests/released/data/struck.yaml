experiment: struck
question: What do clients see of a host that dies while another VM moves?
datacenter: small.yaml
settle: 5s
duration: 100s
faults:
  - {name: crash, kind: host_crash, at: 5s, lasts: 30s, targets: cna-01}
orders:
  - {at: 2s, migrate: web-02}
hypotheses:
  - {name: all VMs run, that: vms_running_share >= 100%, when: edge}
aborts:
  - hosts_normal <= 0
expectations:
  - rto_s <= 60s
