# Guest clusters on shared volumes: one database with an active and a standby VM, and one with three
# VMs that all write.
#
#   fusion up clustered-database --detach
#   fusion guest-cluster list
#   fusion guest-cluster switch orders
#   fusion client list --verify
datacenter: clustered-database
platform: none  # quick demo timers; without this line, failovers and boots take realistic times

hosts:
  - {name: "cna-{:02d}", count: 4, cores: 8, mhz: 2600, memory: 64GiB}

vms:
  - {name: "db-{}", count: 2, vcpus: 2, mhz: 2000, memory: 4GiB, boot: 5s}
  - {name: "rac-{}", count: 3, vcpus: 2, mhz: 2000, memory: 4GiB, boot: 5s}

guest_clusters:
  - {name: orders, vms: "db-{}", volume: {size: 100GiB, thin: false}, mode: failover, takeover: 5s}
  - {name: billing, vms: "rac-{}", volume: {size: 100GiB, thin: false}, mode: together}

clients:
  - {guest_cluster: orders, every: 500ms}
  - {guest_cluster: billing, every: 500ms}
