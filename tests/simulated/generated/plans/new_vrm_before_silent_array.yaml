# A VRM that had just taken over promised a restart before it had heard from the VM's array.
file:
  platform: none
  seed: 480
  clusters: [{name: main, storage_fault: restart}]
  hosts: [{name: "h{}", count: 2, cluster: main, cores: 8, memory: 32GiB, boot: 5s}]
  vms: [{name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h2}]
  vrm: {standby: true}
  clients: [{name: user, vms: all}]
script:
- {after_s: 3, fault: host_crash, target: h1, lasts_s: 20}
- {after_s: 6.25, fault: array_hang, target: san-1, lasts_s: 40}
- {after_s: 15, fault: vrm_node_hang, target: vrm-1, lasts_s: 40}
check: none
