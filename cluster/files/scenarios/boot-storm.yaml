# Boot storm: 100 desktops on one storage array, all powered off at first. A desktop boots in 30 s
# if it never has to wait for its disk. Started together, they need 15,000 IOPS, but the array
# delivers only 6,000. Three web servers with clients share the same array.
#
#   fusion chaos run a-boot-storm-at-eight-oclock
datacenter: boot-storm
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
starts_at: 2026-03-02 07:59
hosts_per_process: 4

storage:
  arrays:
    - {name: san-1, iops: 6000, service_time: 0.5ms, datastores: [{name: images, capacity: 10TiB}, {name: servers, capacity: 2TiB}]}

hosts:
  - {name: "cna-{:02d}", count: 8, sockets: 2, cores: 8, mhz: 2600, memory: 64GiB}

flavours:
  desktop: {vcpus: 1, mhz: 2000, memory: 2GiB}
  server: {vcpus: 2, mhz: 2600, memory: 8GiB}

vms:
  - name: "desk-{:03d}"
    count: 100
    flavour: desktop
    start: false
    boot: 30s
    memory_profile: windows-desktop
    disk: desktop
    volumes: [{size: 40GiB, datastore: images}]
  - name: "web-{}"
    count: 3
    flavour: server
    workload: {kind: constant, percent: 40}
    disk: {iops: 200, reads: 80%, follows: cpu}
    volumes: [{size: 40GiB, datastore: servers}]

clients:
  - {vms: ["web-{}"], every: 200ms}
