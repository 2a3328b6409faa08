# A VM whose time has ended stays stopped while its group is copied, which the oracle took for a defect.
file:
  platform: none
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
  vms: [{name: db-1, vcpus: 1, memory: 2GiB, boot: 2s, deleted_at: 25s}]
  second_site: {name: lyon}
script: [{order: site protect --group back --vms db-1 --every 30s}, {after_s: 25, order: alarm clear --all}]
check: none
