# Settings of the packaged scenarios; generated.
balancing:
  clusters:
  - drs: {interval: 5m}
    name: default
  datacenter: balancing
  heartbeat: {interval: 10s}
  platform: none
boot-storm: {datacenter: boot-storm, platform: none}
clustered-database: {datacenter: clustered-database, platform: none}
consolidation:
  clusters:
  - {name: default}
  datacenter: consolidation
  heartbeat: {interval: 10s}
  platform: none
demo:
  clusters:
  - {name: production}
  datacenter: demo
  heartbeat: {interval: 1s, misses: 3}
  platform: none
desktops:
  clusters:
  - {name: office}
  datacenter: desktops
  platform: none
etcd:
  clusters:
  - {name: production}
  datacenter: etcd
  heartbeat: {interval: 1s, misses: 3}
  platform: none
evacuation: {datacenter: evacuation, platform: none}
everything:
  clusters:
  - drs: {aggressiveness: 7, interval: 20s}
    name: default
  datacenter: everything
  platform: none
  storage: {standby: true}
  vrm: {standby: true}
growth: {datacenter: growth, platform: none}
ha:
  clusters:
  - {name: production}
  - {name: development}
  datacenter: ha
  heartbeat: {interval: 2s, misses: 3}
  platform: none
hosting:
  datacenter: hosting
  heartbeat: {interval: 10s}
  platform: none
hyperconverged: {datacenter: hyperconverged, platform: none}
images:
  datacenter: images
  heartbeat: {interval: 1s, misses: 3}
  platform: none
keepalived:
  clusters:
  - {name: production}
  datacenter: keepalived
  heartbeat: {interval: 1s, misses: 3}
  platform: none
memory:
  clusters:
  - {name: default}
  datacenter: memory
  heartbeat: {interval: 1s, misses: 3}
  platform: none
migration:
  clusters:
  - {name: production}
  datacenter: migration
  heartbeat: {interval: 1s, misses: 3}
  platform: none
nights:
  clusters:
  - {drs: true, name: default}
  datacenter: nights
  heartbeat: {interval: 10s}
  platform: none
paired-array:
  datacenter: paired-array
  platform: none
  storage: {standby: true}
pairs:
  clusters:
  - {name: default}
  datacenter: pairs
  heartbeat: {interval: 1s, misses: 3}
  platform: none
patroni:
  clusters:
  - {name: production}
  datacenter: patroni
  heartbeat: {interval: 2s, misses: 20}
  platform: none
planetlab:
  clusters:
  - {name: planetlab}
  datacenter: planetlab
  heartbeat: {interval: 300s, misses: 3}
  platform: none
  speed: 60
redis:
  clusters:
  - {name: production}
  datacenter: redis
  heartbeat: {interval: 1s, misses: 3}
  platform: none
redundant-switches:
  datacenter: redundant-switches
  platform: vsphere
  storage: {standby: true}
replicated-zfs:
  clusters:
  - {name: office}
  datacenter: replicated-zfs
  platform: proxmox
seeds:
  clusters:
  - drs:
      aggressiveness: 7
      exceptions:
      - {automation: manual, vms: 'web-0[789]'}
      interval: 15s
    name: default
  datacenter: seeds
  heartbeat: {interval: 1s, misses: 3}
  platform: none
storage-seeds:
  clusters:
  - drs:
      aggressiveness: 7
      exceptions:
      - {automation: manual, vms: 'web-0[789]'}
      interval: 15s
    name: default
  datacenter: storage-seeds
  heartbeat: {interval: 1s, misses: 3}
  platform: none
thousand:
  clusters:
  - {name: production}
  datacenter: thousand
  heartbeat: {interval: 1s, misses: 3}
  platform: none
tour:
  clusters:
  - drs: {interval: 1m}
    name: production
  datacenter: tour
  platform: none
  storage: {standby: true}
  vrm: {standby: true}
two-rooms:
  clusters:
  - {name: stretched}
  datacenter: two-rooms
  platform: none
  storage: {standby: true}
two-sites: {datacenter: two-sites, platform: none}
two-vrms:
  clusters:
  - {name: default}
  datacenter: two-vrms
  platform: none
  vrm: {standby: true}
virtual-desktops:
  datacenter: virtual-desktops
  heartbeat: {interval: 10s}
  platform: none
vrm-seeds:
  clusters:
  - drs:
      aggressiveness: 7
      exceptions:
      - {automation: manual, vms: 'web-0[789]'}
      interval: 15s
    name: default
  datacenter: vrm-seeds
  heartbeat: {interval: 1s, misses: 3}
  platform: none
  vrm: {standby: true}
vsan-two-nodes: {datacenter: vsan-two-nodes, platform: vsphere}
