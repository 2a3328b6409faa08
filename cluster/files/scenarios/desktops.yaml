# Memory overcommitment: 300 desktops on hosts with memory for 150. Hosts share zero pages and
# reclaim memory from idle desktops. After ten minutes, all desktops wake up and need more memory
# than there is: hosts swap, and only desktops with reserved memory stay fast.
#
#   fusion up desktops
#   fusion host memory cna-01
datacenter: desktops
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
hosts_per_process: 5

clusters:
  - {name: office, memory_overcommit: {ratio: 2}}

hosts:
  - {name: "cna-{:02d}", count: 10, sockets: 2, cores: 16, mhz: 2600, memory: 63GiB}   # 3 GiB for Dom0

flavours:
  desktop: {vcpus: 1, mhz: 2000, memory: 4GiB}

vms:
  - name: "idle-{:03d}"
    count: 270
    flavour: desktop
    memory_profile: windows-desktop
    workload: {kind: step, levels: [{at: 0s, percent: 2}, {at: 10m, percent: 90}]}
  - name: "busy-{:02d}"
    count: 20
    flavour: desktop
    memory_profile: windows-desktop
    workload: {kind: constant, percent: 60}
  - name: "boss-{:02d}"
    count: 10
    flavour: desktop
    memory_profile: windows-desktop
    memory_reservation: 100%
    workload: {kind: constant, percent: 60}

clients:
  - {vms: ["busy-{:02d}", "boss-{:02d}"], every: 1s}
