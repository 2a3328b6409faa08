# The base of design.yaml.
datacenter: old
clusters: [{name: production}, {name: development}]
hosts:
  - {name: "prod{}", count: 2, cluster: production, cores: 8, memory: 32GiB}
  - {name: "dev{}", count: 1, cluster: development, cores: 8, memory: 32GiB}
storage:
  arrays:
    - name: san
      datastores: [{name: gold, capacity: 1TiB}, {name: silver, capacity: 1TiB}]
vms:
  - name: db
    cluster: production
    vcpus: 1
    memory: 1GiB
    boot: 2s
    volumes: [{size: 1GiB, datastore: gold}]
    fault_tolerance: {interval: 200ms, timeout: 1s}
  - name: erp
    cluster: production
    vcpus: 1
    memory: 2GiB
    boot: 2s
    volumes: [{size: 1GiB, datastore: silver}]
  - name: build
    cluster: development
    vcpus: 1
    memory: 2GiB
    boot: 2s
    shutdown: 1s
    volumes: [{size: 1GiB, datastore: gold}]
