# Oracle shortcuts.figures: it has its counts and events, and its times within one interval.
file:
  platform: none
  hosts:
  - {name: h1, cores: 8, memory: 32GiB, scheduler: true}
  vms:
  - {name: web-1, vcpus: 1, memory: 2GiB, boot: 2s}
  - name: peak-{}
    count: 2
    vcpus: 5
    memory: 512MiB
    boot: 2s
    workload:
      kind: step
      levels: [{at: 0s, percent: 2}, {at: 90s, percent: 100}, {at: 110s, percent: 2}]
  clients:
  - {name: hasty, vms: [web-1], every: 1s, time_limit: 40ms}
script:
- {after_s: 3, fault: vrm_crash, lasts_s: 3}
check: shortcuts
