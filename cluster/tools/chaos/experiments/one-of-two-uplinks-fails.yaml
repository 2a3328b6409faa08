# All hosts lose one of their two uplinks at the same time, and immediately switch to the other.
experiment: one-of-two-uplinks-fails
question: Do my clients notice when every host loses one of its two uplinks?
scenario: demo
settle: 10s
duration: 60s

hosts:
  - name: "cna-{:02d}"
    count: 3
    cores: 8
    mhz: 2600
    memory: 64GiB
    nics: [{name: eth0, link: 10Gbit/s}, {name: eth1, link: 10Gbit/s}]
networks: {}
vms:
  - {name: "web-{:02d}", count: 6, vcpus: 1, mhz: 2000, memory: 2GiB, boot: 2s}

clients:
  - {vms: all, every: 200ms}

faults:
  - {name: cards-broken, kind: uplink_down, at: 10s, lasts: 30s, targets: "*.eth0"}

hypotheses:
  - {name: all requests are answered, that: answered_share >= 100%, when: continuous}
  - {name: all hosts are up, that: hosts_normal == 3, when: continuous}

expectations:
  - errors == 0
  - violations == 0
