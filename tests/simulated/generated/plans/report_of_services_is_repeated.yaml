# A VRM that hears neither its standby nor the witness answers no report, so the gateway repeats
# the same states. The audit of quiet time took each repetition for a change.
file:
  platform: vsphere
  vrm: {standby: true}
  hosts:
  - {name: h1, cores: 8, memory: 32GiB}
  - {name: h2, cores: 8, memory: 32GiB}
  vms:
  - {name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h1}
  services: [{name: records, needs: [{any: db-1}]}]
script:
- after_s: 3
  fault: partition
  target: [h2, vrm-2, arbiter]
  lasts_s: 60
  options: {peers: [h1, vrm-1], planes: [management], direction: out}
check: none
