# The oracle didn't expect rto_s to count a storage wait on a vSAN, after which HA would restart
# the VM.
file:
  platform: none
  seed: 561
  clusters:
  - {name: main}
  hosts:
  - name: h1
    cluster: main
    rack: r1
    cores: 16
    memory: 32GiB
    boot: 0s
    nics:
    - {name: eth0, planes: management}
    - {name: eth1, link: 1Gbit/s}
    - {name: eth2}
  - name: h2
    cluster: main
    rack: r2
    cores: 16
    memory: 32GiB
    boot: 5s
    nics:
    - {name: eth0}
    - {name: eth1, link: 1Gbit/s}
    - {name: eth2}
  - name: h3
    rack: r1
    cores: 16
    memory: 64GiB
    nics:
    - {name: eth0, planes: storage}
    - {name: eth1, link: 1Gbit/s}
    - {name: eth2}
  vms:
  - {name: web-2, vcpus: 2, memory: 2GiB}
  - {name: db-2, vcpus: 1, memory: 2GiB}
  - name: agent-{}
    count: 2
    vcpus: 1
    memory: 1GiB
    initial_host: [h1, h2]
    belongs_to_host: true
  heartbeat: {interval: 2s}
  storage:
    pools:
    - {name: duo, like: vsan, hosts: 'h[12]', disks: 1TiB}
  networks:
    subnets:
    - name: lan
      vlan: 10
      network: 10.0.10.0/24
      gateway: 10.0.10.1
      reserved: [10.0.10.2-10.0.10.9]
    port_groups:
    - {name: lan, switch: production, subnet: lan}
  clients: []
  traffic: []
script:
- {after_s: 1, fault: switch_down, target: r1, lasts_s: 12}
check: experiment
