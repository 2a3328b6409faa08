# The oracle expected HA to restart a VM that the VRM needs in order to boot. Only an operator can
# end that wait.
file:
  platform: none
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
  vrm: {vms: [vrm-1]}
  vms:
  - {name: vrm-1, vcpus: 1, memory: 2GiB, boot: 2s, boot_needs: dns, initial_host: h1}
  - {name: dns, vcpus: 1, memory: 2GiB, boot: 2s, initial_host: h1}
script:
- {after_s: 1, fault: host_crash, target: h1, lasts_s: 20}
check: none
