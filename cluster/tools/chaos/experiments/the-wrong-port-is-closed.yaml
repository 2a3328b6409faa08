# An operator closes the port of a web server that was still in use, and opens it again when its
# users call. The platform notices nothing: the VM runs, and its host is well.
experiment: the-wrong-port-is-closed
question: Does closing the port of the wrong VM harm any other?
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
  - {name: all VMs run, that: vms_running_share >= 100%, when: continuous}
  - {name: the others answer, that: "answered_share of web-* >= 100%", when: continuous}
  - {name: the old one answers, that: answered_share of old-01 >= 100%, when: edge}

expectations:
  - "errors of web-* == 0"
  - longest_gap_s of old-01 <= 25s
  - alarms == 0
  - failovers == 0
  - violations == 0
