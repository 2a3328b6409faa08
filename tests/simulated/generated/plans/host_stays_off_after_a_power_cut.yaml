# The boot of a host counted from the end of a power cut, although the host was still dead then.
file:
  platform: none
  datacenter: paris
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB, boot: 20s}]
  vms: [{name: db-1, vcpus: 1, memory: 2GiB, initial_host: h1, ha: false, autostart: true}]
  services: [{name: records, needs: [{any: db-1}]}]
script:
  - {after_s: 3, fault: host_crash, target: h1, lasts_s: 22}
  - {after_s: 10, fault: site_loss, target: paris, lasts_s: 3}
check: none
