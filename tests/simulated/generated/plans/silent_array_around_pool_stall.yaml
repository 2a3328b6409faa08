# A guest that still waited for a silent array had all its downtime put down to a short pool stall.
file:
  platform: none
  seed: 172
  datacenter: paris
  clusters:
  - {name: main}
  hosts:
  - {name: h1, cluster: main, rack: r1, cores: 8, memory: 64GiB, boot: 5s}
  - {name: h2, cluster: main, rack: r2, cores: 16, memory: 64GiB, boot: 5s}
  - {name: h3, cluster: main, rack: r1, cores: 8, memory: 32GiB, boot: 0s}
  vms:
  - name: web-1
    cluster: main
    vcpus: 1
    memory: 2GiB
    boot: 5s
    shutdown: 2s
    volumes:
    - {size: 2GiB, datastore: duo}
  - name: web-2
    cluster: main
    vcpus: 2
    memory: 4GiB
    boot: 2s
    shutdown: 2s
    volumes:
    - {size: 2GiB, datastore: duo}
  - name: db-1
    cluster: main
    vcpus: 1
    memory: 4GiB
    boot: 2s
    shutdown: 2s
    volumes:
    - {size: 2GiB, datastore: duo}
  - name: db-2
    cluster: main
    vcpus: 2
    memory: 4GiB
    boot: 2s
    shutdown: 2s
    volumes:
    - {size: 2GiB, datastore: duo}
  storage:
    renewal: 3s
    lease: 18s
    arrays:
    - name: san-1
      devices:
      - {name: lun-1, size: 2TiB}
      - {name: lun-2, size: 1TiB}
      datastores:
      - name: ds-1
        devices: [lun-1]
      boot: 15s
    pools:
    - {name: duo, like: vsan, hosts: 'h[12]', disks: 1TiB}
  guest_clusters:
  - name: orders
    vms: db-*
    volume: {size: 1GiB, datastore: ds-1, thin: true}
    mode: failover
    takeover: 5s
  clients:
  - {name: buyer, guest_cluster: orders}
script:
- {order: guest-cluster switch orders}
- {after_s: 0.5, fault: host_crash, target: h1, lasts_s: 40}
- {after_s: 2, fault: array_crash, target: san-1, lasts_s: 20}
- {after_s: 4.99, forecast: 1}
check: none
