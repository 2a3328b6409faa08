# Consolidation, energy and DRS on measured load: 800 small hosts of two kinds, and one VM for each
# of 1,052 PlanetLab traces. The traces are from 2011-03-03, as used in the CloudSim studies
# (Beloglazov and Buyya, CCPE 2012). The files are sorted by name and split into four equal blocks,
# one per flavour.
#
# Put the planetlab-20110303 folder in the current folder or under FUSION_DATASETS. If you don't
# have the real traces, generate some:
#   fusion traces planetlab-20110303 --count 1052
datacenter: planetlab
platform: none  # quick demo timers; without this line, failovers and boots take realistic times
seed: 1
# A day passes in 24 minutes. Much faster, and the 8 agent processes, the VRM and any observers
# couldn't keep up on two cores. At speed 1, a trace changes only every five minutes.
speed: 60
# Trace samples last 300 s, and so do heartbeats and ticks: one report per sample, every 5 s of wall
# time. Commands still take effect immediately.
heartbeat: {interval: 300s, misses: 3}
hosts_per_process: 100

clusters:
  - {name: planetlab, placement: balance}

flavours:
  high-cpu: {vcpus: 1, mhz: 2500, memory: 870MB}
  extra-large: {vcpus: 1, mhz: 2000, memory: 1740MB}
  small: {vcpus: 1, mhz: 1000, memory: 1740MB}
  micro: {vcpus: 1, mhz: 500, memory: 613MB}

hosts:
  # Alternating HP ProLiant G4 and G5; the studies don't model a management domain.
  - name: "host-{:03d}"
    count: 800
    sockets: 1
    cores: 2
    mhz: [1860, 2660]
    memory: 4GiB
    nics: [{name: eth0, link: 1Gbit/s}]
    dom0: none
    # SPECpower_ssj2008 values for the two models, as in the studies.
    power:
      - [86, 89.4, 92.6, 96, 99.5, 102, 106, 108, 112, 114, 117]
      - [93.7, 97, 101, 105, 110, 116, 121, 125, 129, 133, 135]

vms:
  - name: "vm-{:04d}"
    flavours: [high-cpu, extra-large, small, micro]
    workload: {kind: traces, folder: planetlab-20110303, interval: 300s}
    boot: 0s
    shutdown: 0s
