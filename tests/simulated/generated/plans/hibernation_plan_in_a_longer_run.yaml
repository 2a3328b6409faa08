# The oracle blamed a lasting fault for a VM that its hibernation plan stopped later.
file:
  platform: none
  starts_at: 2026-03-02 19:59
  hosts: [{name: "h{}", count: 2, cores: 8, memory: 32GiB}]
  vms:
  - {name: cache-1, vcpus: 1, memory: 2GiB, hibernation: {at: "20:00", wake_at: "21:00"}}
script:
- {after_s: 1, fault: clock_offset, target: h1, options: {offset: 30s}}
check: longer-run
