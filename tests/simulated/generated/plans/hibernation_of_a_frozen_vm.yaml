# A VM froze while its hibernation waited for the array, and its alarm was never cleared.
file:
  platform: vsphere
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
  vms: [{name: web-1, vcpus: 1, memory: 2GiB, boot: 2s}]
script:
  - {fault: array_crash, target: san-1, lasts_s: 40}
  - {after_s: 25, order: vm hibernate web-1}
  - {after_s: 25, order: vm wake web-1}
check: none
