# The machine of the active VRM is away for a minute while a hundred VMs of a dead host are restarted.
# The standby takes over after its promise of six seconds, and finishes the failover.
experiment: the-vrm-loses-its-machine
question: Do a hundred VMs run again when the VRM's machine is lost while it restarts them?
scenario: two-vrms
settle: 20s
duration: 120s

faults:
  - {name: host-lost, kind: host_crash, at: 10s, lasts: 90s, targets: {role: host, count: 1}}
  - {name: vrm-lost, kind: vrm_crash, at: 23s, lasts: 60s, targets: vrm}

hypotheses:
  - {name: all VMs run, that: vms_running_share >= 100%, when: edge}
  - {name: a VRM answers, that: vrm_up == 1, when: continuous, tolerance: 8s}

expectations:
  - rto_s <= 60s
  - alarm_s of vrm.restarted <= 30s
  - lost_durable_entries == 0
  - given_up == 0
  - violations == 0
