# A host booted while it was cut off, and the time in which it did not register counted as its boot.
file:
  platform: none
  datacenter: paris
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB, boot: 5s}]
  vms: [{name: db-1, vcpus: 1, memory: 2GiB, initial_host: h1, ha: false, autostart: true}]
  services: [{name: records, needs: [{any: db-1}]}]
script:
  - {after_s: 3, fault: partition, target: h1, lasts_s: 40, options: {planes: [management]}}
  - {after_s: 1, fault: site_loss, target: paris, lasts_s: 3}
check: none
