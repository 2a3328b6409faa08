# A scheduled hibernation follows the restart, and lasts longer than the forecast outage.
file:
  platform: none
  seed: 874
  datacenter: paris
  clusters:
  - name: main
    cpu_baseline: broadwell
    memory_overcommit: {ratio: 1.5}
    storage_fault: restart
  hosts:
  - name: h1
    cluster: main
    rack: r1
    cores: 16
    memory: 14GiB
    boot: 20s
    cpu_generation: icelake
    power: icelake
    mhz: 3000
    dom0: {vcpus: 1, memory: 2GiB, measured: true}
  - name: h2
    cluster: main
    rack: r2
    cores: 8
    memory: 14GiB
    boot: 5s
    cpu_generation: icelake
    power: icelake
    mhz: 3000
    dom0: {vcpus: 1, memory: 2GiB, measured: true}
  - name: h3
    cluster: main
    rack: r1
    cores: 8
    memory: 32GiB
    boot: 20s
    cpu_generation: icelake
    power: icelake
    mhz: 3000
    dom0: {vcpus: 1, memory: 2GiB, measured: true}
  - name: h4
    cluster: main
    rack: r2
    cores: 16
    memory: 32GiB
    boot: 0s
    start: true
    cpu_generation: icelake
    power: icelake
    mhz: 3000
    dom0: {vcpus: 1, memory: 2GiB, measured: true}
  vms:
  - name: web-1
    cluster: main
    vcpus: 2
    memory: 4GiB
    boot: 5s
    shutdown: 2s
    memory_profile: own
    volumes:
    - {size: 2GiB, datastore: tank}
  - name: web-2
    cluster: main
    vcpus: 1
    memory: 2GiB
    boot: 10s
    shutdown: 2s
    memory_profile: web-server
    restart_priority: high
    volumes:
    - {size: 2GiB, datastore: tank}
  - name: db-1
    cluster: main
    vcpus: 1
    memory: 2GiB
    boot: 10s
    shutdown: 2s
    memory_profile: web-server
    on_guest_fault: leave
    volumes:
    - {size: 2GiB}
    - {size: 1GiB, datastore: tank}
    initial_host: h1
  - name: db-2
    cluster: main
    vcpus: 1
    memory: 4GiB
    boot: 2s
    shutdown: 2s
    mhz: 2000
    cpu: {shares: 500, scheduling: realtime}
    memory_profile: own
    on_guest_fault: leave
    volumes:
    - {size: 2GiB, datastore: tank}
    initial_host: h2
  - name: cache-1
    cluster: main
    vcpus: 2
    memory: 4GiB
    boot: 2s
    shutdown: 2s
    memory_profile: web-server
    hibernation: {at: '20:00', wake_at: '20:01'}
  - name: db-3
    cluster: main
    vcpus: 1
    memory: 2GiB
    boot: 2s
    shutdown: 2s
    memory_profile: database
    on_guest_fault: failover
    volumes:
    - {size: 2GiB}
    - {size: 1GiB, datastore: tank}
    initial_host: h3
  memory_profiles:
    own:
      zero: 30%
      mix: {repetitive: 10%, text: 40%, code: 20%, random: 30%}
      writes:
      - {set: 10%, rate: 20MiB/s, order: sequential}
      idle: 50%
      idle_need: 20%
      busy_need: 60%
      intensity: 20%
  starts_at: 2026-03-02 19:59
  heartbeat: {detector: phi, phi: 6}
  storage:
    arrays:
    - name: san-1
      devices:
      - {name: lun-1, size: 2TiB}
      - {name: lun-2, size: 1TiB}
      datastores:
      - name: ds-1
        devices: [lun-1]
    - name: san-2
      iops: 10000
      service_time: 1ms
      standby: false
      datastores:
      - name: ds-2
        capacity: 1TiB
        used: 100GiB
        not_modelled: [an unknown type]
    move_rate: 400MiB/s
    pools:
    - {name: tank, like: vsan, hosts: h*, disks: 1TiB, used: 2GiB, rebuild_after: 20s}
    standby: true
  unknown:
    rack: [rack-1]
    array: [san-2]
    type: [ds-2]
    vsan: [tank]
    replication: [ssd.h1]
    other_clusters: [rest]
    cluster_vms: [main]
    shared_datastores: {tank: 1GiB}
    shared_vcenter: [db-1]
    shared_services: [web-1]
    datastore:
      tank: [web-1]
    capacity: [ds-2]
    copies: {tank: 2}
    preferred_host: [h1]
    ha: [main]
    no_ha: [main]
    storage_fault: [main]
    manager: [db-1]
    qdevice: [main]
    autostart: [web-1]
    initial_host: [web-1]
    mhz: {h1: 2000}
    memory_used: [main]
    host_memory: {h1: 1GiB}
  guest_clusters:
  - name: orders
    vms: db-*
    volume: {size: 1GiB, datastore: ds-1, thin: true}
    mode: failover
    takeover: 5s
  clients:
  - {name: buyer, guest_cluster: orders}
  - name: user
    vms: [web-1, db-1]
    every: 1s
    time_limit: 1s
    durability: ram
    overwrites: true
  services:
  - name: shop
    objective: 99.9%
    needs:
    - {any: web-*, takeover: 3s}
    - {majority: db-*}
    wants:
    - {any: cache-1}
  - name: consensus
    needs:
    - {majority: db-*, takeover: 15s}
script:
- {after_s: 3, fault: reboot, target: h3}
- after_s: 6.25
  fault: partition
  target: h2
  lasts_s: 20
  options:
    peers: san-1-a
    planes: [management, storage, migration, service]
    direction: in
- {after_s: 3, order: array switch san-1}
- {after_s: 1, order: volume create logs 1GiB}
- {after_s: 1, order: volume snapshot create logs s}
- {after_s: 1, order: volume snapshot delete logs s}
- {after_s: 9.21, forecast: 1}
check: none
