# Four teams each have their VMs on one host. One after another, each team maxes out its vCPUs for
# half an hour. To compare with and without DRS:
#
#   fusion chaos compare a-moving-hot-spot --drs off,automatic --seeds 1..3
experiment: a-moving-hot-spot
question: Do VMs wait for CPU time when the load moves from one host to the next?
scenario: balancing
settle: 10s
duration: 2h30m
look: 1m

vms:
  - {name: "north-{}", count: 5, flavour: medium, initial_host: cna-01, workload: {kind: constant, percent: 30}}
  - {name: "east-{}", count: 5, flavour: medium, initial_host: cna-02, workload: {kind: constant, percent: 30}}
  - {name: "south-{}", count: 5, flavour: medium, initial_host: cna-03, workload: {kind: constant, percent: 30}}
  - {name: "west-{}", count: 5, flavour: medium, initial_host: cna-04, workload: {kind: constant, percent: 30}}
  - {name: "db-{}", count: 20, flavour: medium, initial_host: [cna-05, cna-06, cna-07, cna-08], workload: {kind: constant, percent: 30}}

faults:
  - {name: north, kind: load_burst, at: 10m, lasts: 30m, targets: "north-*", percent: 70}
  - {name: east, kind: load_burst, at: 40m, lasts: 30m, targets: "east-*", percent: 70}
  - {name: south, kind: load_burst, at: 70m, lasts: 30m, targets: "south-*", percent: 70}
  - {name: west, kind: load_burst, at: 100m, lasts: 30m, targets: "west-*", percent: 70}

hypotheses:
  - {name: all VMs are running, that: vms_running_share >= 100%, when: continuous}
  - {name: hosts are balanced, that: cpu_distance <= 15%, when: edge}

expectations:
  - ready_share <= 1%
  - returns == 0
  - moves <= 40
  - lost_durable_entries == 0
  - violations == 0
