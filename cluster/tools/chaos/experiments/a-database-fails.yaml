# One of two database guests crashes, and its watchdog reboots it. The web servers that use it have
# to wait, but users of all web servers still get their pages.
experiment: a-database-fails
question: How long do my web servers wait when one of two databases crashes?
scenario: demo
settle: 10s
duration: 60s

hosts:
  - {name: "cna-{:02d}", count: 3, cores: 8, mhz: 2600, memory: 64GiB}
networks:
  port_groups: [{name: web, subnet: web}, {name: db, subnet: db}]
  subnets:
    - {name: web, vlan: 10, network: 10.0.10.0/24}
    - {name: db, vlan: 20, network: 10.0.20.0/24}
security_groups:
  - {name: db, rules: [{protocol: tcp, ports: 5432, peer: 10.0.10.0/24}]}
vms:
  - {name: "web-{:02d}", count: 4, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 2s, nics: [{port_group: web}]}
  - name: "db-{:02d}"
    count: 2
    vcpus: 2
    mhz: 2000
    memory: 4GiB
    boot: 6s
    nics: [{port_group: db, security_groups: db}]
traffic:
  - {name: sql, from: "web-{:02d}", to: ["db-{:02d}"], port: 5432, every: 200ms, time_limit: 1s}

clients:
  - {vms: ["web-{:02d}"], every: 200ms}

faults:
  - {name: database-crashed, kind: guest_crash, at: 10s, targets: db-01}

hypotheses:
  - {name: web servers get their data, that: traffic_answered_share >= 100%, when: edge}
  - {name: the other database responds, that: traffic_answered_share of web-02 >= 100%, when: continuous}
  - {name: users get their pages, that: "answered_share of web-* >= 100%", when: continuous}

expectations:
  - traffic_longest_gap_s <= 10s
  - traffic_availability >= 90%
  - "errors of web-* == 0"
  - violations == 0
