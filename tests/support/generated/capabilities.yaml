# One entry for each capability. docs/internals/generated-datacenters.md explains the keys.
# Entries are applied in this order, so those that add hosts or VMs come first.

base:
  share: 1
  file:
    datacenter: paris
    platform: none
    clusters: [{name: main}]
    hosts:
      - &host {name: h1, cluster: main, rack: r1, cores: !one [8, 16], memory: !one [32GiB, 64GiB], boot: !one [0s, 5s, 20s]}
      - {<<: *host, name: h2, rack: r2}
      - {<<: *host, name: h3}
    vms:
      - &vm {name: web-1, cluster: main, vcpus: !one [1, 2], memory: !one [2GiB, 4GiB], boot: !one [2s, 2s, 5s, 10s], shutdown: 2s}
      - {<<: *vm, name: web-2}
      - {<<: *vm, name: db-1, boot: !one [2s, 5s, 10s, 25s]}
      - {<<: *vm, name: db-2}
      - {<<: *vm, name: cache-1}
  faults:
    - {fault: host_crash, target: $host, weight: 8}
    - {fault: host_hang, target: $host}
    - {fault: power_off, target: $host}
    - {fault: reboot, target: $host}
    - {fault: slow_host, target: $host, percent: !one [50, 90]}
    - {fault: clock_offset, target: $host, offset: !one [30s, -30s]}
    - {fault: guest_crash, target: $vm}
    - {fault: guest_hang, target: $vm}
    - {fault: guest_hang, target: $vm, lasts: [3, 12, 40]}
    - {fault: load_burst, target: $vm, percent: 80}
    - {fault: guest_memory_hog, target: $vm, rate: 500MiB/s}
    - {fault: vrm_crash, weight: 2}
    - {fault: vrm_hang}
    - {fault: array_crash, target: san-1}
    - {fault: array_hang, target: san-1}
    - {fault: full_datastore, target: ds-1}
    - {fault: partition, target: $host, planes: !one [[management], [storage], [management, storage]]}
    - &link {fault: partition, target: !one [$host, $host, $host, san-1, vrm], direction: !one [both, both, in, out]}
    - {<<: *link, fault: slow_link, latency: !one [50ms, 400ms, 1500ms], jitter: !one [0s, 200ms]}
    - {<<: *link, fault: lossy_link, loss: !one [3%, 30%, 70%], duplication: !one [0%, 20%]}
    - {<<: *link, fault: mtu_mismatch}
    - {<<: *link, fault: bandwidth, bandwidth: !one [1Mbit/s, 10Mbit/s]}
    - {<<: *link, fault: flapping, down: !one [2s, 6s], up: 5s}
  orders:
    - [!one [vm stop $vm, vm stop $vm --mode force], vm start $vm]
    - [vm pause $vm, vm resume $vm]
    - [vm reboot $vm]
    - [vm stop $vm, vm delete $vm]
    - [vm create extra --cluster main --boot 2s --start]
    - [host off $host --migrate, host on $host]
    - [host reboot $host --migrate]
    - [alarm threshold host.cpu-usage --minor 60, alarm acknowledge --all, alarm clear --all]

# Hosts and VMs

fourth-host:
  share: 0.3
  file:
    hosts: [{<<: *host, name: h4, rack: r2, start: !one [true, true, false]}]

third-database:
  file:
    vms: [{<<: *vm, name: db-3}]

host-vms:
  share: 0.06
  file:
    vms: [{name: "agent-{}", cluster: main, count: 2, vcpus: 1, memory: 1GiB, boot: 2s, shutdown: 2s, initial_host: [h1, h2], belongs_to_host: true}]

second-cluster:
  share: 0.06
  file:
    clusters: [{name: other}]
    flavours: {small: {vcpus: 1, mhz: 2000, memory: 1GiB}}
    hosts: [{name: "x{}", cluster: other, count: 1, first: 7, rack: r1, cores: 8, memory: 16GiB}]
    vms:
      - !one
        - {name: "batch-{}", cluster: other, count: 2, first: 0, flavour: small, boot: 2s}
        - {name: "batch-{}", cluster: other, count: 1, flavours: [small], boot: 2s}
  orders:
    - [vm migrate batch-1 --to $host]
    - [vm migrate $vm --to x7]

added-hosts:
  orders:
    - [host add h9 --like $host --boot 2s]
    - [host add h8 --like $host --boot 2s, vm migrate $vm --to h8]
    - [host maintenance enter $host, host remove $host]

shared-processes:
  share: 0.06
  file: {hosts_per_process: 2}

automatic-packing:
  share: 0.02
  not_with: [shared-processes, lost-machines]
  file: {hosts_per_process: auto}

lost-machines:
  share: 0
  needs: [shared-processes]
  # The library refuses it in the simulated world, and the others can lower hosts_per_process.
  not_with: [library, platforms, quorum]
  faults: [{fault: node_loss, target: $host, weight: 3}]

stopped-vms:
  file:
    vms: [{name: !one [cache-1, web-2, db-2], start: false}]

scheduled-vms:
  share: 0.06
  file:
    vms: [!one [{name: cache-1, created_at: 40s}, {name: cache-1, deleted_at: 50s}]]

placement:
  share: 0.3
  file:
    clusters: [!some {name: main, placement: pack, limits: {memory: 90%, vcpus_per_core: 4}}]
    vms: [{name: "[wd]*-1", initial_host: $host}]

pinning:
  not_with: [admission]  # a VM cannot start on a spare host
  share: 0.06
  file:
    vms: [{name: cache-1, pinned_to: $host}]

workloads:
  share: 0.3
  file:
    vms:
      - name: "*"
        workload: !one
          - {kind: constant, percent: !one [5, 60]}
          - {kind: sine, mean: 40, amplitude: 35, period: 2m, phase: 20s}
          - {kind: step, levels: [{at: 0s, percent: 10}, {at: 50s, percent: 70}]}
          - {kind: step, levels: [{at: 0s, percent: 5}, {at: 90s, percent: 100}, {at: 110s, percent: 5}, {at: 1d, percent: 100}, {at: 86460s, percent: 5}]}
          - {kind: bursts, base: 5, peak: 90, mean_gap: !one [30s, 1m], mean_burst: !one [10s, 45s]}

processors:
  file:
    clusters: [!some {name: main, cpu_baseline: broadwell}]
    hosts:
      - {name: "*", cpu_generation: icelake, power: icelake}
      - !some {name: "*", sockets: 2, mhz: 3000, threads_per_core: 2, nested_paging_cost: 5%,
               dom0: {vcpus: 1, memory: 2GiB, measured: true}, scheduler: {time_slice: 10ms, cache_loss: 30%}}
    vms: [{name: $vm, mhz: 2000, cpu: !some {limit: 1500MHz, shares: 500, reservation: 500MHz, scheduling: realtime}}]
  orders: [[vm set $vm --cpu-shares 2000]]

numa:
  file:
    clusters: [!some {name: main, host_numa: false, guest_numa: true}]
    hosts: [{name: "*", numa_nodes: 2}]
    vms: [{name: web-2, numa: !one [{nodes: 1}, {cpus: 4-7}, {virtual_nodes: 1}]}]

gpus:
  not_with: [hibernation]
  share: 0.06
  file:
    hosts: [{name: "*", gpus: {model: a40, passthrough: 1, shared: 1}}]
    vms: [!one [{name: cache-1, gpu: a40, memory_reservation: 100%}, {name: cache-1, gpu: a40, gpu_shared: true, gpu_load: 30}]]
  orders: [[vm attach web-1 --gpu a40 --shared, vm detach web-1 --gpu]]

hot-plug:
  share: 0.06
  not_with: [skipping]
  file:
    vms: [{name: web-2, guest: linux, vcpus: 2, auto_scale: 2..4}]
  orders: [[vm set db-1 --vcpus 4 --memory 6GiB]]

memory:
  file:
    memory_profiles:
      own: {zero: 30%, mix: {repetitive: 10%, text: 40%, code: 20%, random: 30%}, writes: [{set: 10%, rate: 20MiB/s, order: !one [random, sequential]}],
            idle: 50%, idle_need: 20%, busy_need: 60%, intensity: 20%}
    vms: [{name: "*", memory_profile: !one [own, database, web-server]}]
  orders:
    - [vm create filled --cluster main --boot 2s --memory-used 75% --memory-profile own --start]

used-memory:
  file:
    vms: [{name: "*", memory_used: !one [0%, 256MiB, 60%, 100%]}]

counts-used-memory:
  share: 0.1
  file:
    clusters: [{name: main, memory_overcommit: {counts: used}}]
    vms: [{name: "*", memory_used: !one [256MiB, 30%, 60%]}]

overcommit:
  file:
    clusters: [{name: main, memory_overcommit: {ratio: 1.5}}]
    hosts: [{name: "h*", memory: !one [14GiB, 32GiB]}]

migration:
  file:
    clusters:
      - name: main
        migration: !some {compression: lz4, threads: 1, downtime: 100ms, rounds: 5, sent_limit: 2, no_convergence: give-up,
                          skip_hot: true, rate: {floor: 1Gbit/s, step: 1Gbit/s, ceiling: 10Gbit/s}, per_host: 1, per_cluster: 2,
                          stream: 5Gbit/s, overhead: 2s}
    hosts: [{name: "*", migration_network: !one [1Gbit/s, 25Gbit/s]}]
  orders:
    - [vm migrate $vm]
    - [vm migrate $vm, task cancel LAST]
    - [host maintenance enter $host, !one [host maintenance exit $host, host maintenance exit $host --return]]

rolling:
  orders:
    - [!one [host maintenance roll $host --work 5s --return, host maintenance roll h1 h2 --use-reserve]]
    - [host maintenance roll --cluster main --use-reserve, task cancel LAST]

hibernation:
  share: 0.06
  file:
    starts_at: 2026-03-02 19:59
    vms:
      - name: cache-1
        hibernation: !one [{at: "20:00", wake_at: "20:01"}, {idle: 1m, idle_load: 20, wake_on_request: !one ["yes", "no"]}]
  orders: [[vm hibernate $vm, vm wake $vm]]

snapshots:
  orders:
    - [!one [vm snapshot create $vm s, vm snapshot create $vm s --memory], vm stop $vm, vm snapshot restore $vm s]
    - [vm snapshot create $vm t, vm snapshot delete $vm t]

clones:
  orders:
    - [!one [vm clone $vm copy --start, vm clone $vm copy --linked]]
    - [vm stop $vm, template create gold --from $vm, template deploy gold desk --linked --start]
    - [vm stop $vm, template create old --from $vm, template update old --from $vm, template delete old]

copied-data:
  share: 0.08
  file:
    storage: {arrays: [{name: san-3, datastores: [{name: ds-3, capacity: 40GiB, used: !one [1GiB, 6GiB]}]}]}
    vms: [{name: cache-1, volumes: [{size: 8GiB, datastore: ds-3}]}]
  orders:
    - [!one [vm clone cache-1 twin --start, volume create twin --from cache-1]]
    - [template create full --from cache-1, template deploy full kiosk]

# Availability

heartbeats:
  file: !one
    - {heartbeat: {misses: !one [2, 15]}}
    - {heartbeat: {interval: 2s}, tick: 1s}
    - {heartbeat: {detector: phi, phi: 6}}

leases:
  file:
    storage: !one [{renewal: 2s, lease: 11s}, {renewal: 5s, lease: 15s}, {renewal: 10s, lease: 30s}]

restarts:
  share: 0.3
  file:
    clusters: [!some {name: main, storage_fault: restart, isolation_response: stop, restarts_per_host: 1}]
    vms: [{name: $vm, restart_priority: !one [high, low]}]

no-restarts:
  not_with: [admission, fault-tolerance, guest-faults]
  file: !one [{vms: [{name: $vm, ha: false}]}, {clusters: [{name: main, ha: false}]}]

platforms:
  share: 0.3
  not_with: [leases]  # which are shorter than the watchdog
  file:
    platform: !one [vsphere, vsphere, proxmox, proxmox, fusioncompute]
    <<: &typical-values
      hosts: !one [[], [], [{name: $host, boot: null}]]
      vms: !one [[], [{name: $vm, boot: null, shutdown: null}]]
  faults: &past-the-lease
    - {fault: !one [host_crash, host_hang], target: $host, lasts: [70, 140]}
    - {fault: partition, target: $host, planes: [management], lasts: [70, 140]}

default-platform:
  share: 0.55
  not_with: [platforms]
  file: {platform: null, <<: *typical-values}
  faults: *past-the-lease

quorum:
  share: 0.06
  not_with: [leases]
  file:
    clusters: [{name: main, quorum: {watchdog: 9s, arbiter: !one [false, false, true]}}]
    storage: {renewal: 3s, lease: 18s}
  faults: [{fault: !one [host_crash, host_hang], target: "h[12]"}]

failover-delays:
  share: 0.06
  file:
    clusters: [{name: main, isolation_response: stop, isolation_delay: 10s, storage_fault: restart, storage_fault_delay: 15s}]

unprotected-vms:
  share: 0.06
  not_with: [fault-tolerance, guest-faults]
  file:
    clusters: [!some {name: main, unprotected_vms: keep}]
    vms: [{name: "[wd]*-1", ha: false, autostart: !one [true, true, false]}]

room-for-restarts:
  share: 0.06
  file:
    clusters: [{name: main, memory_overcommit: {ratio: 1, restart_ratio: 2}}]
    hosts: [{name: "h*", memory: !one [12GiB, 32GiB]}]

host-autonomy:
  share: 0.06
  file: {vrm: {needed_for_ha: false}}

vrm-in-vms:
  share: 0.06
  not_with: [vrm-pair, stopped-vms, second-site]
  file: {vrm: {vms: [db-2, web-2], takeover: 10s}}

return-of-vrm-vms:
  share: 0.03
  not_with: [vrm-pair, vrm-in-vms, second-site, admission]
  file:
    vrm: {vms: [vrm-1, vrm-2], takeover: 10s}
    vms:
      - !one
        - {name: "vrm-{}", cluster: main, count: 2, vcpus: 1, memory: 1GiB, boot: 8s, initial_host: [h1, h2], belongs_to_host: true}
        - {name: "vrm-{}", cluster: main, count: 2, vcpus: 1, memory: 1GiB, boot: 8s, initial_host: [h1, h2], autostart: true}
  faults: [{fault: host_crash, target: $host}]
  orders: [[host maintenance roll h1 h2 --use-reserve]]

return-after-shutdown:
  share: 0.03
  not_with: [second-site]
  file:
    clusters: [{name: main, shutdown_policy: conditional}]
    hosts: [{name: "h*", boot: !one [5s, 20s]}]
  faults: [{fault: host_crash, target: $host}]
  orders: [[host reboot $host --shut-down], [host off $host --shut-down, host on $host]]

return-with-host:
  share: 0.03
  not_with: [fault-tolerance, guest-faults, unprotected-vms, cold-autostarts]
  file:
    hosts: [{name: "h*", boot: !one [5s, 20s]}]
    vms: [{name: "[wd]*-1", ha: false, autostart: true, autostart_delay: !one [0s, 20s], boot: 15s}]
  faults: [{fault: host_crash, target: $host}]
  orders: [[vm reboot web-1], [vm stop db-1, vm start db-1]]

admission:
  file:
    clusters:
      - name: main
        admission: !one
          - {policy: slots, tolerated_hosts: 1}
          - {policy: percentage, cpu: 20, memory: 20}
          - {policy: spare-hosts, hosts: [h3]}
        admission_counts: !one [memory, reservations]

guest-faults:
  file:
    vms: [{name: "db-*", on_guest_fault: !one [stop, leave, failover]}]
  faults: [{fault: guest_crash, target: db-1}]

disk-timeouts:
  share: 0.06
  file:
    vms: [{name: "db-*", disk_timeout: !one [10s, 45s]}]
  faults:
    - {fault: array_crash, target: san-1, lasts: [5, 20, 55]}
    - {fault: partition, target: $host, planes: [storage], lasts: [20, 55]}
  orders: [[vm set web-1 --disk-timeout 10s, vm set web-1 --disk-timeout none]]

fault-tolerance:
  share: 0.06
  file:
    clusters: [!some {name: main, protected_vms_per_host: 2, protected_vcpus_per_host: 6}]
    vms: [{name: web-1, fault_tolerance: {interval: 500ms, timeout: 1500ms}}]
  orders: [[ft switch web-1], [vm unprotect web-1, vm protect web-1 --interval 200ms --timeout 1s]]

vrm-pair:
  share: 0.06
  file: {vrm: {standby: true}}
  faults:
    - {fault: vrm_node_crash, target: &vrm-node !one [vrm-1, vrm-1, vrm-2]}
    - {fault: vrm_node_hang, target: *vrm-node}
    - {fault: vrm_node_loss, target: *vrm-node}
  orders: [[vrm switch]]

# Balancing

balancing:
  file:
    clusters:
      - name: main
        drs: !some {automation: manual, criterion: both, aggressiveness: 9, exceptions: [{vms: db-1, automation: "off"}],
                    overload: mad, selection: random, destination: pack}
      - {name: main, drs: {interval: 30s}}
  orders:
    - [drs set main --automation manual, drs rule add near --keep-together web-2 --keep-together db-1 --should, drs run main, drs apply --all]

power-management:
  file:
    clusters: [{name: main, drs: {interval: 15s}, power_management: {automation: automatic, aggressiveness: 9, least_hosts: !one [1, 2]}}]

rules:
  file:
    clusters:
      - name: main
        rules:
          - !one
            - {name: rule, kind: keep-apart, vms: "web-*", across: !one [hosts, racks], strength: !one [must, should]}
            - {name: rule, kind: keep-together, vms: [web-2, db-1], enabled: true}
            - {name: rule, kind: vms-to-hosts, vms: db-2, hosts: [h1, h2], strength: !one [must, should-not]}
  orders: [[drs rule disable rule, drs rule enable rule, drs rule remove rule]]

# Storage

datastores:
  file:
    storage:
      arrays:
        - {name: san-1, devices: [{name: lun-1, size: 2TiB}, {name: lun-2, size: 1TiB}], datastores: [{name: ds-1, devices: [lun-1]}]}
        - {name: san-2, iops: 10000, service_time: 1ms, standby: false, datastores: [{name: ds-2, capacity: 1TiB}]}
    vms: [{name: "db-*", volumes: !one [[{size: 1GiB, datastore: ds-2, thin: false}], [{size: 2GiB}, {size: 1GiB, datastore: ds-2}]]}]
  faults: [{fault: array_crash, target: san-2}]
  orders:
    - [datastore expand ds-1 --device lun-2]
    - [datastore create ds-3 --array san-2 --size 100GiB, datastore delete ds-3]
    - [datastore evacuate ds-2, datastore reopen ds-2]
    - [volume migrate vol-00000001 ds-2]

pools:
  share: 0.08
  needs: [datastores]
  file:
    unknown: {rack: [rack-1], array: [san-2], type: [ds-2], vsan: [tank], replication: [ssd.h1], other_clusters: [rest], cluster_vms: [main], shared_datastores: {tank: 1GiB}, shared_vcenter: [db-1], shared_services: [web-1], datastore: {tank: [web-1]}, capacity: [ds-2], copies: {tank: 2}, preferred_host: [h1], ha: [main], no_ha: [main], storage_fault: [main], manager: [db-1], qdevice: [main], autostart: [web-1], initial_host: [web-1], mhz: {h1: 2000}, memory_used: [main], host_memory: {h1: 1GiB}}
    storage:
      move_rate: !one [100MiB/s, 400MiB/s]
      arrays: [{name: san-2, datastores: [{name: ds-2, used: 100GiB, not_modelled: [an unknown type]}]}]
      pools:
        - !one
          - &pool {name: tank, like: !one [ceph, vsan, fusionstorage], hosts: "h*", disks: 1TiB, used: !one [0B, 2GiB], rebuild_after: !one [20s, 10m]}
          - {<<: *pool, like: ceph, monitors: [h1, h2, h3], stall: 8s, iops: 10000, service_time: 1ms, not_modelled: [erasure coding]}
          - {<<: *pool, like: ceph, copies: 2, minimum: 1, domain: !one [host, rack], rebuild_rate: 1GiB/s}
    vms:
      - {name: "web-*", volumes: [{size: 2GiB, datastore: tank}]}
      - {name: "db-*", volumes: !one [[{size: 2GiB, datastore: tank}], [{size: 2GiB}, {size: 1GiB, datastore: tank}]]}
  faults:
    - {fault: disk_loss, target: $host, weight: 2}
    - {fault: array_crash, target: tank}
  orders: [[volume migrate vol-00000005 tank]]

pool-controllers:
  share: 0.04
  needs: [datastores, pools]
  file:
    storage: {pools: [{name: tank, controllers: "ctl-*"}]}
    vms: [{name: "ctl-{}", cluster: main, count: 3, vcpus: 1, memory: 1GiB, boot: !one [2s, 12s], shutdown: 2s, initial_host: [h1, h2, h3], belongs_to_host: true, on_guest_fault: restart, volumes: !one [[{size: 1GiB}], [{size: 1GiB, datastore: tank}]]}]
  faults: [{fault: guest_crash, target: !one [ctl-1, ctl-2]}, {fault: guest_hang, target: ctl-3, lasts: [3, 12, 40]}]
  orders: [[vm reboot ctl-1], [vm reboot ctl-2]]

pool-catch-up:
  share: 0.04
  needs: [datastores, pools]
  file:
    storage: {pools: [{name: tank, used: 2GiB}]}
    vms: [{name: "writer", cluster: main, vcpus: 1, memory: 1GiB, boot: 2s, disk: {iops: 2000}, volumes: [{size: 1GiB, datastore: tank}]}]
  faults: [{fault: full_datastore, target: tank, percent: 96}]
  orders: [[host reboot $host --migrate]]

local-datastores:
  share: 0.08
  needs: [datastores]
  file:
    storage: {local: [{name: ssd, hosts: "h*", capacity: 500GiB, used: !one [0B, 100GiB]}]}
    vms: [{name: cache-1, volumes: !one [[{size: 1GiB, datastore: ssd}], [{size: 1GiB, datastore: ssd}, {size: 1GiB}]]}]
  faults: [{fault: disk_loss, target: $host}]
  orders:
    - [vm migrate cache-1 --with-disks]
    - [host maintenance enter $host --with-disks, host maintenance exit $host --return]

array-pairs:
  share: 0.06
  file: {storage: {standby: true}}
  faults:
    - {fault: array_node_crash, target: &array-node !one [san-1-a, san-1-a, san-1-b]}
    - {fault: array_node_hang, target: *array-node}
    - {fault: array_node_loss, target: *array-node}
  orders: [[array switch san-1]]

array-takeovers:
  share: 0.03
  needs: [array-pairs]
  file: {storage: {arrays: [{name: san-1, takeover: !one [15s, 45s], rack: !one [r1, [r1, r2]]}]}}
  faults: [{fault: array_node_crash, target: san-1-a}]

array-racks:
  share: 0.06
  not_with: [array-takeovers]
  file: {storage: {arrays: [{name: san-1, rack: !one [r1, r2]}]}}

disk-loads:
  not_with: [skipping]
  file:
    vms:
      - {name: cache-1, disk: desktop, disk_device: emulated}
      - name: "web-*"
        volumes:
          - size: 10GiB
            disk: {iops: 300, rate: 2MB/s, reads: 60%, follows: !one [nothing, cpu], boot_iops: 100, boot_reads: 70%}
            qos: !one [{total_iops: 200, total_rate: 5MB/s, weight: 2}, {read_iops: 100, write_iops: 200, read_rate: 5MB/s, write_rate: 5MB/s}]
  faults: [{fault: lost_limits, target: $host}]
  orders: [[volume load vol-00000001 --iops 100, volume limit vol-00000001 --weight 3]]

volumes:
  orders:
    - [volume create data 1GiB, volume attach data $vm, volume resize data 2GiB, volume detach data $vm]
    - [volume create logs 1GiB, volume snapshot create logs s, volume snapshot delete logs s]
    - [volume create one 1GiB, volume create two 1GiB, volume copy one two, volume delete one]

shared-volumes:
  orders:
    - [volume create quorum 1GiB --shared, volume attach quorum db-1, volume attach quorum web-2, volume reservation quorum register db-1]

guest-clusters:
  share: 0.06
  not_with: [skipping]
  file:
    guest_clusters:
      - {name: orders, vms: "db-*", volume: {size: 1GiB, datastore: ds-1, thin: true}, mode: !one [failover, failover, together], takeover: 5s}
    clients: [{name: buyer, guest_cluster: orders}]
  orders: [[guest-cluster switch orders]]

# Networks

host-networks:
  share: 0.06
  not_with: [networks]
  file:
    hosts: [{name: "h*", networks: [lan]}]
    vms: [{name: $vm, nics: [{network: lan}]}]

networks:
  file:
    networks:
      switches: [{name: production, vlans: 1-4094, uplinks: [eth0, eth1], bonding: !one [active-backup, balanced]}]
      subnets: [{name: lan, vlan: 10, network: 10.0.10.0/24, gateway: 10.0.10.1, reserved: [10.0.10.2-10.0.10.9]}]
      port_groups: [{name: lan, switch: production, subnet: lan}]
    hosts:
      - name: "*"
        nics: [!some {name: eth0, planes: !one [management, storage]}, {name: eth1, link: 1Gbit/s}, {name: eth2}]
    vms: [{name: "*", nics: [{port_group: lan}]}]
  faults:
    - {fault: uplink_down, target: &uplink !one [$host.eth0, $host.eth*]}
    - {fault: uplink_flapping, target: *uplink, down: !one [2s, 6s], up: 5s}
    - {fault: slow_uplink, target: *uplink, percent: 99}
    - {fault: switch_down, target: !one [r1, r2], delay: !one [0s, 0s, 10s], lasts: [12, 25, 40]}
    - {fault: late_ports, target: "h*", delay: 5s}
    - {fault: closed_port, target: $vm}
    - {fault: wrong_vlan, target: $vm}
    - {fault: blocked_clients, target: $vm}
    - {fault: guest_network_hog, target: $vm, rate: 10Gbit/s}
  orders:
    - [net port down $vm, net port up $vm]
    - [net port-group set lan --vlan 200, net port-group set lan --vlan 10]
    - [net subnet add dmz --vlan 30 --network 10.0.30.0/24, net subnet set dmz --network 10.0.30.0/23, net subnet remove dmz]
    - [net port-group add lab --vlan 40 --switch production, net port-group set lab --sent 50Mbit/s, net port-group remove lab]
    - [net switch add backup --uplinks eth2, net switch set backup --vlans 1-99, net switch remove backup]
    - [net mirror add $vm --to 999 --name tap, net mirror remove tap]
    - [net firewall add $host 'refuse migration from any', net firewall remove $host 1]

port-settings:
  share: 0.06
  needs: [networks]
  file:
    networks:
      port_groups:
        - !some {name: lan, binding: dynamic, dhcp_isolation: true, ip_mac_binding: true, arp_suppression: true, ip_suppression: true,
                 bandwidth: {sent: {average: 100Mbit/s, peak: 200Mbit/s, burst: 50Mbit}, received: 100Mbit/s, priority: 3, weight: 20}}
        - !one [{name: spare, vlan: 20}, {name: spare, trunk: 20-29, native: 20}]
      physical_switches: [{name: r1, racks: [r1]}, {name: r2, racks: [r2], connected_to: [r1], vlans: 1-4094}]
      mirrors: [{name: span, sources: [web-1], directions: [in], to: !one [{port: db-1}, {vlan: 998}, {address: 10.0.10.5, session: 2}]}]
      firewalls: [{hosts: [$host], rules: [{direction: in, planes: [management], peers: [vrm], action: allow}]}]
    vms: [{name: web-2, nics: [{port_group: lan, kind: virtio, queues: 1, address: 10.0.10.99, ip_mac_binding: true}]}]

security-groups:
  share: 0.06
  needs: [networks]
  file:
    security_groups:
      - {name: db, rules: [{protocol: tcp, ports: 80}, {direction: in, protocol: tcp, ports: 5432, peer: 10.0.10.0/24, action: allow}]}
    vms: [{name: "db-*", nics: [{port_group: lan, security_groups: [db]}]}]
  orders:
    - [net port set web-1 --security-group db]
    - [net security-group add ssh, net security-group set ssh --rule 'allow tcp 22 from any', net security-group remove ssh]

bulk-traffic:
  share: 0.06
  needs: [networks]
  file:
    traffic: [{name: backup, kind: bulk, from: db-1, to: web-2, rate: 50Mbit/s, size: 200MiB, packet: 1000}]

# Clients and services

clients:
  share: 0.4
  file:
    clients:
      - {name: user, vms: !one [all, [web-1, db-1]], every: !one [500ms, 1s, 1s, 5s]}
      - !some {name: user, time_limit: !one [1s, 1s, 10s], size: 1KiB, durability: ram, port: 80, volume: 0, overwrites: true}

services:
  share: 0.8
  file:
    services:
      - name: shop
        objective: 99.9%
        needs:
          - !one [{any: "web-*"}, {any: "web-*", takeover: !one [3s, 15s]}, {all: "web-*"}]
          - !one [{any: db-1}, {all: "db-*"}, {majority: "db-*"}, {at_least: 2, of: "db-*"}]
      - !some {name: shop, wants: [{any: cache-1}]}
  faults:
    - {fault: gateway_crash}
    - {fault: gateway_hang}
    - {fault: partition, target: gateway}
    - {fault: partition, target: $host, planes: [service]}

leaders:
  share: 0.3
  needs: [services]
  file:
    services: [{name: records, needs: [!one [{primary: "db-*", takeover: !one [1s, 15s, 15s]}, {majority: "db-*", takeover: 10s}]]}]
  faults:
    - {fault: host_crash, leader_of: records, weight: 2}
    - {fault: guest_crash, leader_of: records}

nested-services:
  needs: [services]
  file:
    services: [{name: portal, needs: [{service: shop}, {any: cache-1}]}]

requests-between-vms:
  share: 0.25
  needs: [services]
  file:
    traffic:
      - {name: sql, from: !one [[web-1], [web-1, web-2]], to: [db-1], port: 5432, every: !one [500ms, 1s]}
      - !some {name: sql, time_limit: 1s, request: 2KiB, response: 4KiB}
    services: [{name: queries, needs: [{any: "web-*"}, {any: db-1, over: sql}]}]
  orders: [[vm stop db-1, !one [vm migrate web-1, vm reboot web-1], vm start db-1]]

rare-requests:
  share: 0.08
  needs: [services]
  file:
    traffic: [{name: reports, from: [cache-1], to: [db-2], every: !one [2s, 10s], time_limit: !one [2s, 8s]}]
    services: [{name: reporting, needs: [{any: db-2, over: reports}]}]

# Splits. Hosts with odd and even numbers are two rooms, as their racks are.

split-hosts:
  share: 0
  faults:
    - &split
      fault: partition
      target: $host
      peers: !one ["h*", "h*", $second]
      planes: !one [&all-planes [management, storage, migration, service], *all-planes, [storage, service, migration], [management]]
      direction: !one [both, both, both, in, out]
      lasts: [3, 12, 20, 40, 40]
      weight: 0.5
    - {<<: *split, target: !one ["h[24]", "h[24]", "h*"], peers: "h[13]"}
    - {<<: [&flapping {fault: flapping, down: !one [2s, 6s, 12s], up: 5s, weight: 0.2}, *split]}
    - {<<: [&slow {fault: slow_link, latency: !one [20ms, 400ms, 1s], weight: 0.15}, *split]}
    - {<<: [&lossy {fault: lossy_link, loss: !one [5%, 20%, 95%], weight: 0.15}, *split]}
  orders: [[{fault: partition, target: $host}, host add h6 --like $second --boot 2s, vm migrate $vm --to h6]]

split-majorities:
  share: 0.04
  needs: [third-database, services]
  not_with: [admission, rules]  # which can forbid these hosts
  file:
    vms: [{name: db-1, initial_host: h1}, {name: db-2, initial_host: h2}, {name: db-3, initial_host: h3}]
    services:
      - name: consensus
        needs: [!one [&majority {majority: !one ["db-*", "db-*", "[dw]*"]}, {<<: *majority, takeover: 2s}, {<<: *majority, takeover: 15s}]]
  faults:
    - &members {<<: *split, planes: !one [[service], [service], *all-planes]}
    - {<<: *members, target: "h[24]", peers: "h[13]", weight: 0.2}
    - &all-members {<<: *members, target: "h*", peers: "h*"}
    - {<<: [*flapping, *all-members]}
    - {<<: [*slow, *members]}
    - {<<: [*lossy, *members]}
  orders:
    - [*members, !one [{fault: host_crash, target: $third}, vm stop db-3]]
    - [*all-members, !one [vm migrate db-1, host maintenance enter $host]]

split-pools:
  share: 0
  needs: [datastores, pools, services]
  faults:
    - &disks {<<: *split, planes: !one [[storage], [storage], *all-planes]}
    - {<<: *disks, target: "h[24]", peers: "h[13]", weight: 0.2}
    - {<<: *disks, target: "h[14]", peers: "h[23]", weight: 0.2}
    - {<<: *disks, target: "h*", peers: "h*", weight: 0.2}
    - {<<: [*flapping, *disks]}
    - {<<: [*slow, *disks]}
    - {<<: [*lossy, *disks]}
  orders:
    - [&absence !one [{fault: !one [host_crash, host_hang], target: !one [$host, $third]}, host maintenance enter $host], *disks]
    - [*disks, *absence]
    - [*disks, host add h5 --like $host --boot 2s, vm migrate web-1 --to h5]

split-array-pairs:
  share: 0
  needs: [array-pairs, services]
  faults:
    - &from-array-node {<<: *disks, peers: *array-node, weight: 0.3}
    - &array-rooms {<<: *split, planes: *all-planes, target: ["h[24]", san-1-b], peers: !one [["h[13]", san-1-a], ["h[13]", san-1-a, arbiter, vrm]], weight: 0.3}
    - {<<: *array-rooms, target: ["h[24]", san-1-b, arbiter], peers: ["h[13]", san-1-a]}
    - {<<: [*flapping, *array-rooms]}
    - {<<: [*slow, *from-array-node]}
    - {<<: [*lossy, *from-array-node]}
  orders: [[*from-array-node, !one [array switch san-1, {fault: array_node_crash, target: san-1-a}]]]

split-vrm-pairs:
  share: 0
  needs: [vrm-pair]
  faults:
    - &from-vrm-node {<<: *split, planes: !one [[management], *all-planes], peers: *vrm-node, weight: 0.3}
    - &vrm-rooms {<<: *from-vrm-node, target: ["h[24]", vrm-2], peers: !one [["h[13]", vrm-1], ["h[13]", vrm-1, arbiter]]}
    - {<<: *vrm-rooms, target: ["h[24]", vrm-2, arbiter], peers: ["h[13]", vrm-1]}
    - {<<: [*flapping, *vrm-rooms]}
    - {<<: [*slow, *from-vrm-node]}
    - {<<: [*lossy, *from-vrm-node]}
  orders: [[*from-vrm-node, !one [vrm switch, {fault: vrm_node_crash, target: vrm-1}]]]

split-rooms:
  share: 0
  needs: [fourth-host, datastores, pools, array-pairs, vrm-pair, third-database, services, leaders]
  faults:
    - {<<: *array-rooms, target: ["h[24]", san-1-b, vrm-2], peers: ["h[13]", san-1-a, vrm-1, arbiter], weight: 0.1}
    - {<<: *array-rooms, target: ["h[24]", san-1-b, vrm-2, arbiter], peers: ["h[13]", san-1-a, vrm-1], weight: 0.1}

# Cold starts

cold-arrays:
  share: 0.03
  needs: [datastores]
  file:
    storage: {arrays: [{name: !one [san-1, "san-*"], boot: !one [5s, 15s, 45s]}]}
  faults:
    - &power-cut {fault: site_loss, target: paris, lasts: [3, 20], weight: 0.5}
    - {fault: array_crash, target: san-1}

cold-restarts:
  share: 0.03
  needs: [cold-arrays, datastores]
  file:
    clusters: [{name: main, restart_timeout: !one [0s, 10s, 45s]}]
  faults: [*power-cut]
  orders: [[{fault: site_loss, target: paris}, vm start $vm]]

cold-autostarts:
  share: 0.03
  needs: [cold-arrays, datastores]
  not_with: [fault-tolerance, guest-faults, unprotected-vms]
  file:
    clusters: [{name: main, autostart_timeout: !one [0s, 10s, 45s, never]}]
    vms: [{name: "[wd]*-1", ha: false, autostart: true, autostart_delay: !one [0s, 10s, 45s]}]
  faults: [*power-cut]
  orders: [[vm set web-1 --autostart-delay 5s]]

autostart-turns:
  share: 0.03
  not_with: [fault-tolerance, guest-faults, unprotected-vms, cold-autostarts]
  file:
    clusters: [{name: main, autostart_gap: !one [3s, 45s]}]
    vms: [{name: "[wd]*", ha: false, autostart: true}]
  faults: [*power-cut]

containers:
  share: 0.06
  not_with: [fault-tolerance]
  file:
    unknown: {containers: [db-1]}
    vms: [{name: "web-*", container: true}]
  orders: [[vm migrate web-1], [vm migrate db-1]]

cold-needs:
  share: 0.03
  not_with: [second-site]
  file:
    vms:
      - !one [{name: "web-*", boot_needs: "db-*"}, {name: "web-*", boot_needs: [db-1, cache-1], boot_needs_timeout: !one [5s, 45s]}]
      - {name: db-2, boot_needs: !one [[], [], cache-1, web-1]}
  faults: [*power-cut, {fault: host_crash, target: $host}]
  orders:
    - [vm stop db-1, vm reboot web-1, vm start db-1]
    - [vm set cache-1 --boot-needs db-1 --boot-needs-timeout 10s, vm reboot cache-1, vm set cache-1 --boot-needs none]

cold-steps:
  share: 0.03
  not_with: [platforms]
  file:
    clusters: [{name: main, restart_in_steps: true}]
    vms: [{name: db-1, restart_priority: high}, {name: web-2, restart_priority: low}]
  faults: [*power-cut, {fault: host_crash, target: $host}]

# The usual small estates

estate-switches:
  share: 0.02
  needs: [networks]
  file:
    networks: {physical_switches: [{name: r1, racks: [r1, r2]}, {name: r2, racks: [r1, r2], connected_to: [r1]}]}
    hosts: [{name: "*", nics: [{name: eth0, planes: &of-cards [management, storage, migration]}, {name: eth1, planes: *of-cards}, {name: eth2}]}]
  faults: [{fault: switch_down, target: !one [r1, r2], delay: !one [0s, 0s, 10s], lasts: [12, 25, 40], weight: 4}]

estate-vsan:
  share: 0.02
  needs: [datastores]
  not_with: [pools, estate-copies]
  file:
    storage: {pools: [{name: duo, like: vsan, hosts: "h[12]", disks: 1TiB}]}
    vms: [{name: "[wd]*", volumes: [{size: 2GiB, datastore: duo}]}]
  faults:
    - {fault: partition, target: h1, peers: h2, planes: [storage], weight: 4}
    - {fault: partition, target: arbiter}
    - {fault: partition, target: !one [h1, h2], peers: arbiter}
    - {fault: host_crash, target: !one [h1, h2]}

estate-copies:
  share: 0.02
  needs: [datastores]
  not_with: [pools, fault-tolerance, local-datastores, guest-clusters]
  file:
    storage: {local: [{name: zfs, hosts: "h*", capacity: 500GiB, replication: !one [1m, 1m, 5m]}]}
    vms: [{name: "[wd]*", volumes: !one [[{size: 2GiB, datastore: zfs}], [{size: 2GiB, datastore: zfs}, {size: 1GiB, datastore: zfs}]]}]
  faults:
    - {fault: host_crash, target: $host, lasts: [12, 40, 70], weight: 4}
    - {fault: disk_loss, target: $host}
  orders:
    - [vm migrate web-1]
    - [host maintenance enter $host, host maintenance exit $host --return]

# Sites

second-site:
  share: 0.03
  not_with: [resume, skipping, fault-tolerance]  # groups cannot have protected VMs
  file:
    second_site: !some {name: lyon, delay: 20ms, bandwidth: 10Gbit/s, loss: 1%}
    site_groups: [{name: front, vms: "web-*", every: 30s, order: [web-1], port_groups: {}}]
  faults:
    - {fault: site_loss, target: !one [paris, paris, lyon]}
    - {fault: site_partition, target: paris}
  orders:
    - [site test front]
    - [site fail-over front, site fail-back front]
    - [{fault: site_partition, target: paris}, site fail-over front --force, site discard front]
    - [site protect --group back --vms cache-1 --every 30s]
    - [site unprotect front, site unpair, site pair paris lyon]

# Long timers. Each outlasts the time after which a datacenter counts as quiet, and has steps that
# let it run out. They replace the values above, and are rare because their runs are long.

long-detection:
  share: &rare 0.01
  file: !one
    - {heartbeat: {detector: fixed, interval: 1s, misses: 45}}
    - {heartbeat: {detector: phi, interval: 5s, phi: 100}, tick: 1s, storage: {renewal: 5s, lease: 15s}}
  not_with: [platforms, quorum, long-leases, long-heartbeats]
  faults:
    - &long-crash {fault: host_crash, target: $host, lasts: [75], weight: 0.5}
    - &long-cut {<<: *long-crash, fault: partition, planes: [management]}

long-heartbeats:
  share: *rare
  not_with: [platforms, quorum, leases, long-leases, second-site]  # its RPO is below a heartbeat
  file: {heartbeat: {interval: 45s, misses: 2}, tick: 45s}
  faults: [{<<: *long-crash, lasts: [240]}]

long-leases:
  share: *rare
  not_with: [platforms, quorum]
  file:
    storage: !one [{renewal: 5s, lease: 45s}, {renewal: 45s, lease: 135s}]
  faults: [{<<: *long-crash, lasts: [75, 190]}]

long-watchdog:
  share: *rare
  needs: [quorum]
  file:
    clusters: [{name: main, quorum: {watchdog: 45s}}]
    storage: {lease: 60s}
  faults: [*long-cut]

long-failover-delays:
  share: *rare
  needs: [failover-delays]
  file:
    clusters: [{name: main, isolation_delay: 45s, storage_fault_delay: 45s}]
  faults: [*long-cut, {<<: *long-cut, planes: [storage]}]

long-boots:
  share: *rare
  file: !one
    - {hosts: [{name: "h*", boot: 45s}]}
    - {vms: [{name: "*-2", boot: 45s, shutdown: 45s}]}
  faults: [{<<: *long-crash, lasts: [20]}]
  orders: [[vm reboot web-2]]

long-migrations:
  share: *rare
  file:
    clusters: [{name: main, migration: !one [{overhead: 45s}, {downtime: 45s}]}]
  orders: [[vm migrate $vm]]

long-balancing:
  share: *rare
  file:
    clusters: [{name: main, drs: {interval: 45s}}]
  faults: [*long-crash]

long-vrm-takeover:
  share: *rare
  needs: [vrm-in-vms]
  file: {vrm: {takeover: 45s}}
  faults: [*long-crash]

long-pair-timeout:
  share: *rare
  needs: [fault-tolerance]
  file:
    vms: [{name: web-1, fault_tolerance: {timeout: 45s}}]
  faults: [{<<: *long-crash, fault: host_hang}]

long-pool-waits:
  share: *rare
  needs: [datastores, pools]
  file:
    storage: {pools: [!one [{name: tank, stall: 45s}, {name: tank, rebuild_after: 45s}]]}
  faults: [*long-crash]

long-guest-takeover:
  share: *rare
  needs: [guest-clusters]
  file:
    guest_clusters: [{name: orders, takeover: 45s}]

long-service-takeovers:
  share: *rare
  needs: [services]
  file:
    services: [{name: archive, needs: [{primary: "db-*", takeover: 45s}], wants: [{any: "web-*", takeover: 45s}]}]
  orders: [[vm stop db-1, vm stop web-1]]

long-requests:
  share: *rare
  file: !one
    - {clients: [{name: patient, vms: [web-1, db-1], every: !one [5s, 45s], time_limit: 45s}]}
    - {traffic: [{name: batch, from: [cache-1], to: [db-2], every: !one [5s, 45s], time_limit: 45s}]}
  faults: [*long-crash, {<<: *long-crash, fault: host_hang}]

long-copy-intervals:
  share: *rare
  needs: [second-site]
  file:
    site_groups: [{name: front, every: 45s}]

# Restarts that have to wait for room

room-by-migration:
  share: 0
  file:
    clusters: [{name: main, drs: {automation: automatic, interval: 1m}, migration: {overhead: !one [0s, 45s, 5m]}}]
    hosts: [{name: "*", memory: 64GiB, migration_network: !one [1Gbit/s, 10Gbit/s]}]
    vms:
      - {name: db-1, memory: 40GiB, initial_host: h1}
      - {name: web-1, memory: 22GiB, initial_host: h2}
      - {name: web-2, memory: 22GiB, initial_host: h3}
      - {name: db-2, memory: 2GiB, initial_host: h2}
      - {name: cache-1, memory: 2GiB, initial_host: h3}

room-by-standby-host:
  share: 0
  file:
    clusters: [{name: main, drs: {automation: automatic, interval: 15s}, power_management: {automation: automatic, aggressiveness: 9}}]
    hosts: [{name: "*", memory: 64GiB, boot: !one [20s, 4m]}]
    vms: [{name: "db-*", memory: 24GiB}, {name: web-1, memory: 24GiB}]

# Load peaks in quiet time. Only comparisons of shortcuts get them, since other oracles expect a
# working guest to answer. The peak comes before the first step, and is over by then.

load-peak:
  share: null
  not_with: [workloads, room-by-migration, room-by-standby-host]
  file:
    hosts: [{name: "h[123]", cores: 8}]
    vms:
      - name: "peak-{}"
        cluster: main
        count: 6
        vcpus: 5
        memory: 512MiB
        boot: 2s
        workload: &peak {kind: step, levels: [{at: 0s, percent: 2}, {at: 90s, percent: 100}, {at: 110s, percent: 2}]}
    clients: [{name: hasty, vms: [web-1, db-1], every: 1s, time_limit: 40ms}]

peak-by-scheduler:
  share: null
  needs: [load-peak]
  file: {hosts: [{name: "*", scheduler: true}]}

peak-by-threads:
  share: null
  needs: [load-peak]
  file: {hosts: [{name: "*", threads_per_core: 2}]}

peak-by-numa:
  share: null
  needs: [load-peak]
  file: {hosts: [{name: "*", numa_nodes: 2}]}

peak-by-disks:
  share: null
  needs: [load-peak]
  file: {vms: [{name: "peak-{}", disk: {iops: 8000, follows: cpu}}]}

peak-by-checkpoints:
  share: null
  needs: [load-peak, fault-tolerance]
  file:
    memory_profiles: {writer: {idle: 0%, writes: [{set: 45%, rate: 1GiB/s}]}}
    vms: [{name: web-1, memory_profile: writer, workload: *peak}]
    clients: [{name: hasty, time_limit: 600ms}]
