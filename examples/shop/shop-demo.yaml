# The shop as 'fusion demo' launches it: with DRS, fault tolerance and a distributed switch.
base: shop.yaml
datacenter: shop
platform: none  # quick demo timers
clusters:
  # DRS recommends moves for the report VMs only, so db and pay stay on the host that the demo crashes.
  - name: production
    drs:
      automation: manual
      exceptions: [{vms: "report-*", automation: manual}, {vms: "*", automation: "off"}]
networks:
  port_groups: [{name: front, subnet: front}, {name: back, subnet: back}]
  subnets:
    - {name: front, vlan: 10, network: 10.0.10.0/24}
    - {name: back, vlan: 20, network: 10.0.20.0/24}
vms:
  - {match: "web-*", memory_profile: web-server, nics: [{port_group: front}]}
  - {match: "app-*", nics: [{port_group: back}]}
  - {match: db, initial_host: cna-b4, nics: [{port_group: back}]}
  - name: pay
    vcpus: 1
    mhz: 2000
    memory: 1GiB
    boot: 5s
    initial_host: cna-b4
    nics: [{port_group: back}]
    fault_tolerance: {interval: 250ms, timeout: 1s}
  # Together they overload their host, which gives DRS something to do.
  - name: "report-{}"
    count: 2
    vcpus: 8
    mhz: 2600
    memory: 4GiB
    boot: 5s
    initial_host: cna-a1
    workload: {kind: constant, percent: 90}
    nics: [{port_group: back}]
clients:
  - {vms: [pay], every: 500ms}
