# Five hosts are overloaded. An operator powers on a sixth, which has never been used.
experiment: a-host-is-added
question: Do my VMs make use of a host that is added to an overloaded cluster?
scenario: balancing
settle: 10s
duration: 1h
look: 30s

hosts:
  - &host {name: "cna-{:02d}", count: 5, sockets: 2, cores: 8, mhz: 2600, memory: 128GiB, boot: 3m}
  - {<<: *host, name: new, count: 1, start: false}
vms:
  - {name: "web-{:02d}", count: 26, flavour: medium, workload: {kind: constant, percent: 65}}
  - {name: "db-{}", count: 4, flavour: medium, workload: {kind: constant, percent: 65}}

orders:
  - {at: 10m, power_on: new}

hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: continuous}
  - {name: the new host is in use, that: hosts_normal == 6, when: end}
  - {name: it carries its share of the load, that: cpu_distance <= 10%, when: end}

expectations:
  - ready_share <= 3%
  - returns == 0
  - moves <= 10
  - violations == 0
