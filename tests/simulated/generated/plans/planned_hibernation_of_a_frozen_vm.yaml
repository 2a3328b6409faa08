# A hibernation by plan has no event of its VM, so the alarm of a freeze during it stayed.
file:
  platform: vsphere
  starts_at: 2026-03-02 19:59
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
  vms: [{name: web-1, vcpus: 1, memory: 2GiB, boot: 2s, hibernation: {at: "20:00", wake_at: "20:01"}}]
script: [{after_s: 30, fault: array_crash, target: san-1, lasts_s: 50}]
check: none
