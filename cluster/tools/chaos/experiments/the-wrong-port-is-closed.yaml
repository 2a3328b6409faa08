# An operator closes the port of a web server that is still in use, and reopens it when its users
# call. The platform doesn't notice: the VM is running, and its host is healthy.
experiment: the-wrong-port-is-closed
question: Does closing the wrong VM's port affect any other VM?
scenario: demo
settle: 10s
duration: 60s

hosts:
  - {name: "cna-{:02d}", count: 3, cores: 8, mhz: 2600, memory: 64GiB}
networks:
  port_groups: [{name: web, subnet: web}]
  subnets: [{name: web, vlan: 10, network: 10.0.10.0/24}]
vms:
  - {name: old-01, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 2s, nics: [{port_group: web}]}
  - {name: "web-{:02d}", count: 5, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 2s, nics: [{port_group: web}]}

clients:
  - {vms: all, every: 200ms, time_limit: 1s}

faults:
  - {name: wrong-port, kind: closed_port, at: 10s, lasts: 20s, targets: old-01}

hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: continuous}
  - {name: the other VMs respond, that: "answered_share of web-* >= 100%", when: continuous}
  - {name: the old VM responds, that: answered_share of old-01 >= 100%, when: edge}

expectations:
  - "errors of web-* == 0"
  - longest_gap_s of old-01 <= 25s
  - alarms == 0
  - failovers == 0
  - violations == 0
