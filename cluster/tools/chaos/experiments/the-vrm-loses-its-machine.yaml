# The active VRM's machine is gone for a minute while 100 VMs from a dead host are being restarted.
# The standby takes over after the six seconds it promised to wait, and finishes the failover.
experiment: the-vrm-loses-its-machine
question: Do 100 VMs come back if the VRM's machine is lost while it is restarting them?
scenario: two-vrms
settle: 20s
duration: 120s

faults:
  - {name: host-lost, kind: host_crash, at: 10s, lasts: 90s, targets: {role: host, count: 1}}
  - {name: vrm-lost, kind: vrm_crash, at: 23s, lasts: 60s, targets: vrm}

hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: edge}
  - {name: a VRM responds, that: vrm_up == 1, when: continuous, tolerance: 8s}

expectations:
  - rto_s <= 60s
  - alarm_s of vrm.restarted <= 30s
  - lost_durable_entries == 0
  - given_up == 0
  - violations == 0
