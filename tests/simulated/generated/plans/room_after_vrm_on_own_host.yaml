# The estimate of room placed the VRM's VMs on any host, although only their own hosts could start
# them.
file:
  platform: none
  seed: 709
  datacenter: paris
  clusters:
  - name: main
    placement: pack
    limits: {memory: 90%, vcpus_per_core: 4}
    memory_overcommit: {ratio: 1.5}
    restart_timeout: 45s
  hosts:
  - {name: h1, cluster: main, rack: r1, cores: 16, memory: 14GiB, boot: 20s}
  - {name: h2, cluster: main, rack: r2, cores: 16, memory: 14GiB, boot: 20s}
  - {name: h3, cluster: main, rack: r1, cores: 8, memory: 14GiB, boot: 20s}
  vms:
  - name: web-1
    vcpus: 2
    memory: 4GiB
    boot: 15s
    initial_host: h3
    workload:
      kind: step
      levels:
      - {at: 0s, percent: 5}
      - {at: 90s, percent: 100}
      - {at: 110s, percent: 5}
      - {at: 1d, percent: 100}
      - {at: 86460s, percent: 5}
    ha: false
    autostart: true
    autostart_delay: 20s
  - name: web-2
    vcpus: 2
    memory: 2GiB
    boot: 2s
    workload:
      kind: step
      levels:
      - {at: 0s, percent: 5}
      - {at: 90s, percent: 100}
      - {at: 110s, percent: 5}
      - {at: 1d, percent: 100}
      - {at: 86460s, percent: 5}
  - name: db-1
    vcpus: 2
    memory: 2GiB
    boot: 15s
    initial_host: h3
    workload: {kind: sine, mean: 40, amplitude: 35, period: 2m, phase: 20s}
    ha: false
    autostart: true
    autostart_delay: 20s
    volumes:
    - {size: 2GiB}
    - {size: 1GiB, datastore: ds-2}
  - name: db-2
    vcpus: 1
    memory: 4GiB
    boot: 10s
    workload:
      kind: step
      levels:
      - {at: 0s, percent: 10}
      - {at: 50s, percent: 70}
    volumes:
    - {size: 2GiB}
    - {size: 1GiB, datastore: ds-2}
  - name: cache-1
    vcpus: 2
    memory: 4GiB
    boot: 10s
    workload: {kind: constant, percent: 5}
  - name: vrm-{}
    count: 2
    vcpus: 1
    memory: 1GiB
    boot: 8s
    initial_host: [h1, h2]
    autostart: true
  vrm:
    vms: [vrm-1, vrm-2]
    takeover: 10s
  storage:
    arrays:
    - name: san-1
      devices:
      - {name: lun-1, size: 2TiB}
      - {name: lun-2, size: 1TiB}
      datastores:
      - name: ds-1
        devices: [lun-1]
      boot: 15s
    - name: san-2
      iops: 10000
      service_time: 1ms
      standby: false
      datastores:
      - {name: ds-2, capacity: 1TiB}
      boot: 5s
script:
- {after_s: 15, fault: site_loss, target: paris, lasts_s: 20}
check: none
