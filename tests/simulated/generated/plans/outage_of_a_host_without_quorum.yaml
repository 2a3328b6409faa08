# The outage began with the last heartbeat, although the guest ran until the watchdog's reset.
file:
  platform: none
  seed: 718
  clusters:
  - name: main
    quorum: {watchdog: 9s}
    isolation_response: stop
  hosts:
  - {name: h1, cores: 16, memory: 32GiB}
  - {name: h2, cores: 16, memory: 32GiB}
  - {name: h4, cores: 16, memory: 32GiB, start: false}
  vms:
  - {name: web-2, vcpus: 2, memory: 4GiB}
  storage: {lease: 18s}
  traffic: []
script:
- {after_s: 15, fault: host_crash, target: h2, lasts_s: 40}
check: experiment
