# Stress test of the active and standby VRM with many seeds: the `seeds` scenario plus a standby.
# The nodes crash, hang and lose their machines, and their links to each other and to the witness
# fail.
#
#   fusion sim vrm-seeds --for 8m --seeds 1..1000 --orders 5s
datacenter: vrm-seeds
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
vrm: {standby: true}
heartbeat: {interval: 1s, misses: 3}

clusters:
  - name: default
    admission: {policy: slots, tolerated_hosts: 1}
    isolation_response: stop
    storage_fault: restart
    drs: {interval: 15s, aggressiveness: 7, exceptions: [{vms: "web-0[789]", automation: manual}]}
    power_management: {least_hosts: 2}
    rules:
      - {name: databases-apart, kind: keep-apart, vms: "db-*"}
      - {name: pair, kind: keep-together, vms: [web-01, web-02]}
      - {name: licence, kind: vms-to-hosts, vms: web-04, hosts: [cna-01, cna-02, cna-04, cna-05]}
      - {name: old-hosts, kind: vms-to-hosts, strength: must-not, vms: "db-*", hosts: cna-06}
      - {name: near, kind: vms-to-hosts, strength: should, vms: web-03, hosts: [cna-01, cna-02]}
      - {name: spread, kind: keep-apart, strength: should, vms: "web-0[5-8]"}

hosts:
  - {name: "cna-{:02d}", count: 3, rack: r1, cores: 6, mhz: 2000, memory: 16GiB, dom0: none, boot: 20s, nics: &nics [{name: eth0, link: 10Gbit/s}, {name: eth1, link: 10Gbit/s}]}
  - {name: "cna-{:02d}", count: 3, first: 4, rack: r2, cores: 6, mhz: 2000, memory: 16GiB, dom0: none, boot: 20s, nics: *nics}

storage:
  lease: 9s
  renewal: 3s
  arrays:
    - {name: san-1, datastores: [{name: fast, capacity: 2TiB}]}
    - {name: san-2, datastores: [{name: large, capacity: 20TiB}]}

networks:
  port_groups:
    - {name: web, subnet: web}
    - {name: db, subnet: db, bandwidth: {sent: {average: 100Mbit/s}}}
  subnets:
    - {name: web, vlan: 10, network: 10.0.10.0/24}
    - {name: db, vlan: 20, network: 10.0.20.0/24}
security_groups:
  - {name: web, rules: [{protocol: tcp, ports: 80}]}
  - {name: db, rules: [{protocol: tcp, ports: 80}, {protocol: tcp, ports: 5432, peer: web}]}
traffic:
  - {name: queries, from: "web-{:02d}", to: "db-{:02d}", port: 5432, every: 4s}
  - {name: copies, kind: bulk, from: "db-{:02d}", to: web-09, port: 80}

vms:
  - name: "db-{:02d}"
    count: 3
    vcpus: 2
    mhz: 2000
    memory: 4GiB
    boot: 5s
    shutdown: 2s
    restart_priority: high
    volumes: [{size: 20GiB, datastore: fast}, {size: 100GiB, datastore: large}]
    workload: {kind: constant, percent: 60}
    nics: [{port_group: db, security_groups: db}]
  - name: "web-{:02d}"
    count: 9
    vcpus: 2
    mhz: 2000
    memory: 2GiB
    boot: 5s
    shutdown: 2s
    initial_host: [cna-01, cna-02]
    volumes: [{size: 20GiB, datastore: fast}]
    workload: {kind: sine, mean: 50, amplitude: 45, period: 6m, phase: 210s}
    nics: [{port_group: web, security_groups: web}]

clients:
  - {vms: ["db-{:02d}", web-01], every: 2s}

faults:
  host_crash: {after: {kind: exponential, mean: 20m}, lasts: {kind: lognormal, median: 30s, sigma: 0.8}, rack_share: 0.2}
  host_hang: {after: {kind: exponential, mean: 45m}, lasts: {kind: lognormal, median: 12s, sigma: 0.8}}
  reboot: {after: {kind: exponential, mean: 60m}}
  slow_host: {after: {kind: exponential, mean: 60m}, lasts: {kind: lognormal, median: 40s, sigma: 0.8}, percent: 60}
  clock_offset: {after: {kind: exponential, mean: 60m}, lasts: {kind: lognormal, median: 40s, sigma: 0.8}, offset: 30s}
  vrm_crash: {after: {kind: exponential, mean: 4m}, lasts: {kind: lognormal, median: 4s, sigma: 0.8}}
  vrm_node_crash: {after: {kind: exponential, mean: 5m}, lasts: {kind: lognormal, median: 6s, sigma: 1}}
  vrm_node_hang: {after: {kind: exponential, mean: 5m}, lasts: {kind: lognormal, median: 6s, sigma: 1}}
  vrm_node_loss: {after: {kind: exponential, mean: 5m}, lasts: {kind: lognormal, median: 10s, sigma: 1}}
  array_crash: {after: {kind: exponential, mean: 20m}, lasts: {kind: lognormal, median: 10s, sigma: 0.8}}
  array_hang: {after: {kind: exponential, mean: 20m}, lasts: {kind: lognormal, median: 10s, sigma: 0.8}}
  full_datastore: {after: {kind: exponential, mean: 20m}, lasts: {kind: lognormal, median: 20s, sigma: 0.8}}
  partition: {after: {kind: exponential, mean: 8m}, lasts: {kind: lognormal, median: 20s, sigma: 0.8}, one_way_share: 0.5, rack_share: 0.1}
  slow_link: {after: {kind: exponential, mean: 60m}, lasts: {kind: lognormal, median: 40s, sigma: 0.8}, latency: 400ms, jitter: 400ms}
  lossy_link: {after: {kind: exponential, mean: 60m}, lasts: {kind: lognormal, median: 40s, sigma: 0.8}, loss: 0.3, duplication: 0.2}
  bandwidth: {after: {kind: exponential, mean: 60m}, lasts: {kind: lognormal, median: 40s, sigma: 0.8}, bandwidth: 10Mbit/s}
  flapping: {after: {kind: exponential, mean: 60m}, lasts: {kind: lognormal, median: 40s, sigma: 0.8}, down: 2s, up: 4s}
  guest_crash: {after: {kind: exponential, mean: 2h}}
  load_burst: {after: {kind: exponential, mean: 1h}, lasts: {kind: lognormal, median: 30s, sigma: 0.8}, percent: 60}
  guest_memory_hog: {after: {kind: exponential, mean: 1h}, lasts: {kind: lognormal, median: 30s, sigma: 0.8}, rate: 1GB/s}
  uplink_down: {after: {kind: exponential, mean: 60m}, lasts: {kind: lognormal, median: 30s, sigma: 0.8}}
  uplink_flapping: {after: {kind: exponential, mean: 60m}, lasts: {kind: lognormal, median: 30s, sigma: 0.8}, down: 2s, up: 4s}
  slow_uplink: {after: {kind: exponential, mean: 60m}, lasts: {kind: lognormal, median: 30s, sigma: 0.8}, percent: 99}
  switch_down: {after: {kind: exponential, mean: 30m}, lasts: {kind: lognormal, median: 20s, sigma: 0.8}}
  late_ports: {after: {kind: exponential, mean: 60m}, lasts: {kind: lognormal, median: 40s, sigma: 0.8}, delay: 5s}
  closed_port: {after: {kind: exponential, mean: 1h}, lasts: {kind: lognormal, median: 20s, sigma: 0.8}}
  wrong_vlan: {after: {kind: exponential, mean: 1h}, lasts: {kind: lognormal, median: 20s, sigma: 0.8}, vlan: 99}
  blocked_clients: {after: {kind: exponential, mean: 1h}, lasts: {kind: lognormal, median: 20s, sigma: 0.8}}
  guest_network_hog: {after: {kind: exponential, mean: 1h}, lasts: {kind: lognormal, median: 30s, sigma: 0.8}, rate: 10Gbit/s}
  heal: 3m
