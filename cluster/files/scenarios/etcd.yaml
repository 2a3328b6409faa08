# Real programs: three unmodified etcd servers in three racks, and a client that writes to them.
# Requires etcd, etcdctl and --run-programs; see 'fusion docs programs'.
datacenter: etcd
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
seed: 1
heartbeat: {interval: 1s, misses: 3}

clusters:
  - name: production
    rules: [{name: apart, kind: keep-apart, across: racks, strength: should, vms: "etcd-*"}]

hosts:
  - {name: "cna-{:02d}", count: 2, rack: r1, cores: 8, mhz: 2600, memory: 64GiB, boot: 10s}
  - {name: "cna-{:02d}", count: 2, first: 3, rack: r2, cores: 8, mhz: 2600, memory: 64GiB, boot: 10s}
  - {name: "cna-{:02d}", count: 2, first: 5, rack: r3, cores: 8, mhz: 2600, memory: 64GiB, boot: 10s}

vms:
  - name: "etcd-{}"
    count: 3
    vcpus: 2
    mhz: 2600
    memory: 4GiB
    memory_profile: database
    boot: 4s
    program:
      run:
        - etcd
        - --name=${VM}
        - --data-dir=${DATA}/etcd
        - --listen-client-urls=http://${ADDRESS}:2379,http://127.0.0.1:2379
        - --advertise-client-urls=http://${VM}:2379
        - --listen-peer-urls=http://${ADDRESS}:2380
        - --initial-advertise-peer-urls=http://${VM}:2380
        - --initial-cluster=etcd-1=http://etcd-1:2380,etcd-2=http://etcd-2:2380,etcd-3=http://etcd-3:2380
      ready: {run: [etcdctl, endpoint, health]}

# etcdctl rejects --endpoints if this variable is set.
client_environment: {ETCDCTL_ENDPOINTS: "etcd-1:2379,etcd-2:2379,etcd-3:2379"}

probes:
  # Each acknowledged key is appended to a client-side file, which the checks compare with the
  # store.
  - name: writes
    every: 250ms
    timeout: 1s
    run: [sh, -c, 'key=w/$(date +%s%N) && etcdctl put $key x && echo $key >> acknowledged']
