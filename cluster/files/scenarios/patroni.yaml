# Real programs: PostgreSQL with a replica under Patroni, its etcd, and a client that writes.
# Requires Patroni, PostgreSQL, etcd and --run-programs; see 'fusion docs programs'.
datacenter: patroni
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
seed: 1
# HA waits longer than Patroni's ttl, so that only Patroni reacts to a hung host.
heartbeat: {interval: 2s, misses: 20}

clusters:
  - name: production
    rules: [{name: apart, kind: keep-apart, vms: ["db-*", etcd]}]

flavours:
  medium: {vcpus: 2, mhz: 2600, memory: 4GiB}

hosts:
  - {name: "cna-{:02d}", count: 4, cores: 8, mhz: 2600, memory: 64GiB, boot: 10s}

vms:
  - name: etcd
    flavour: medium
    boot: 4s
    program:
      run:
        - etcd
        - --data-dir=${DATA}/etcd
        - --listen-client-urls=http://${ADDRESS}:2379
        - --advertise-client-urls=http://${VM}:2379
      ready: {http: 2379/health}
  # Only db-1 may create the database, so it is the first primary.
  - name: db-1
    flavour: medium
    boot: 4s
    program:
      run: [patroni, "${DATA}/configuration"]
      ready: {http: 8008/health}
      environment: &environment
        # Debian and Ubuntu install the server outside the usual path.
        PATH: &path /usr/lib/postgresql/18/bin:/usr/lib/postgresql/17/bin:/usr/lib/postgresql/16/bin:/usr/lib/postgresql/15/bin:/usr/lib/postgresql/14/bin:/usr/local/bin:/usr/bin:/bin
      files:
        configuration/member.yml: &member |
          scope: main
          name: ${VM}
          etcd3: {host: "etcd:2379"}
          restapi: {listen: "${ADDRESS}:8008", connect_address: "${VM}:8008"}
          # By default, Patroni uses the machine's watchdog and overwrites ~/.pgpass.
          watchdog: {mode: "off"}
          postgresql:
            pgpass: ${DATA}/pgpass
            data_dir: ${DATA}/postgres
            listen: 0.0.0.0:5432
            connect_address: ${VM}:5432
            authentication: {superuser: {username: postgres}, replication: {username: replicator}}
            pg_hba: [host all all all trust, host replication all all trust]
            parameters: {unix_socket_directories: "", shared_buffers: 16MB}
            basebackup: {checkpoint: fast}
        configuration/bootstrap.yml: |
          bootstrap:
            dcs: {ttl: 20, loop_wait: 2, retry_timeout: 5, postgresql: {use_pg_rewind: true}}
            initdb: [{locale: C}, {encoding: UTF8}, no-sync]
  - name: db-2
    flavour: medium
    boot: 4s
    program:
      run: [patroni, "${DATA}/configuration"]
      ready: {http: 8008/health}
      environment: *environment
      files: {configuration/member.yml: *member}

client_environment:
  PATH: *path
  PGHOST: db-1,db-2
  PGUSER: postgres
  PGTARGETSESSIONATTRS: read-write
  PGCONNECT_TIMEOUT: 2

probes:
  # Each acknowledged row is appended to a client-side file, along with the server that accepted it.
  - name: writes
    every: 500ms
    timeout: 3s
    run:
      - sh
      - -ec
      - |
        id=$(date +%s%N)
        server=$(psql -XqAt -c "set client_min_messages = error; create table if not exists writes (id bigint);
          insert into writes values ($id) returning host(inet_server_addr())")
        echo $id $(getent hosts $server | awk '{print $2}') >> acknowledged
