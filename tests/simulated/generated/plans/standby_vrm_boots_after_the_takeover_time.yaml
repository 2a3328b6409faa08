# A long wait for any VM of the VRM counted as a takeover once the standby had booted.
file:
  platform: none
  seed: 266
  datacenter: paris
  clusters:
  - name: main
    memory_overcommit: {ratio: 1, restart_ratio: 2}
    storage_fault: restart
    isolation_response: stop
  hosts:
  - {name: h1, cluster: main, rack: r1, cores: 8, memory: 12GiB, boot: 20s}
  - {name: h2, cluster: main, rack: r2, cores: 16, memory: 32GiB, boot: 5s}
  - {name: h3, cluster: main, rack: r1, cores: 16, memory: 12GiB, boot: 20s}
  vms:
  - {name: web-1, cluster: main, vcpus: 2, memory: 2GiB, boot: 10s, shutdown: 2s, initial_host: h2, boot_needs: db-*}
  - {name: web-2, cluster: main, vcpus: 2, memory: 4GiB, boot: 10s, shutdown: 2s, boot_needs: db-*}
  - {name: db-1, cluster: main, vcpus: 1, memory: 2GiB, boot: 10s, shutdown: 2s, initial_host: h2, restart_priority: low,
    disk_timeout: 45s}
  - {name: db-2, cluster: main, vcpus: 1, memory: 4GiB, boot: 5s, shutdown: 2s, disk_timeout: 10s, boot_needs: cache-1}
  - {name: cache-1, cluster: main, vcpus: 2, memory: 4GiB, boot: 2s, shutdown: 2s}
  vrm:
    vms: [db-2, web-2]
    takeover: 10s
  storage: {standby: true}
script:
- {after_s: 6.25, fault: site_loss, target: paris, lasts_s: 3}
- {after_s: 1, fault: reboot, target: h1}
- after_s: 3
  fault: partition
  target: h2
  lasts_s: 55
  options:
    planes: [storage]
- {after_s: 16, order: vm stop db-1}
- {after_s: 3, order: vm reboot web-1}
- {after_s: 10, order: vm start db-1}
check: none
