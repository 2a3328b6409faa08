"""Small datacenters that have something of everything."""

from __future__ import annotations

from pathlib import Path

from cluster.files.datacenter import load
from fusion.spec import Datacenter

#: Hosts start at once, and VMs within seconds, so that a failover is over soon.
HALLE = """
datacenter: {name}
starts_at: 2026-03-02 09:00
seed: 4
heartbeat: {{interval: 1s, misses: 3}}
clusters:
  - name: production
    drs: {{interval: 10m, aggressiveness: 7, automation: manual}}
storage:
  arrays:
    - name: san-1
      datastores: [{{name: gold, capacity: 1TiB}}, {{name: silver, capacity: 1TiB}}]
    - {{name: san-2, datastores: [{{name: bronze, capacity: 2TiB}}]}}
flavours:
  small: {{vcpus: 2, mhz: 2000, memory: 2GiB}}
  large: {{vcpus: 4, mhz: 2600, memory: 4GiB}}
hosts:
  - &host
    name: "cna-{{:02d}}"
    count: {hosts}
    rack: r1
    sockets: 1
    cores: 8
    mhz: 2600
    memory: 64GiB
    boot: 4s
    nics: [{{name: eth0, link: 10Gbit/s}}, {{name: eth1, link: 10Gbit/s}}]
{more}networks:
  port_groups: [{{name: front, subnet: front}}, {{name: data, subnet: data}}]
  subnets:
    - {{name: front, vlan: 10, network: 10.0.10.0/24}}
    - {{name: data, vlan: 30, network: 10.0.30.0/24}}
security_groups:
  - {{name: web, rules: [{{protocol: tcp, ports: 80}}]}}
  - {{name: db, rules: [{{protocol: tcp, ports: 5432, peer: web}}]}}
vms:
  - name: "web-{{:02d}}"
    count: {vms}
    flavour: small
    workload: {{kind: constant, percent: 40}}
    boot: 3s
    volumes: [{{size: 40GiB, datastore: silver, thin: false}}]
    nics: [{{port_group: front, security_groups: web}}]
  - name: "db-{{:02d}}"
    count: 4
    flavour: large
    workload: {{kind: constant, percent: 60}}
    boot: 4s
    restart_priority: high
    volumes: [{{size: 100GiB, datastore: gold, thin: false}}]
    nics: [{{port_group: data, security_groups: db}}]
  - name: "batch-{{:02d}}"
    count: 4
    flavour: large
    initial_host: ["cna-01"]
    workload: {{kind: constant, percent: 95}}
    boot: 3s
    volumes: [{{size: 60GiB, datastore: bronze, thin: false}}]
    nics: [{{port_group: data, security_groups: db}}]
clients:
  - {{vms: ["web-{{:02d}}"], every: 500ms}}
"""


def halle(
    folder: Path, name: str = "halle", *, racks: int = 3, hosts: int = 2, vms: int = 9
) -> Datacenter:
    """Return a datacenter with ``hosts`` in each of its ``racks``, and ``vms`` web servers."""
    more = "".join(
        f"  - {{<<: *host, first: {1 + rack * hosts}, rack: r{rack + 1}}}\n"
        for rack in range(1, racks)
    )
    file = folder / f"{name}.yaml"
    file.write_text(HALLE.format(name=name, hosts=hosts, vms=vms, more=more), encoding="utf-8")
    return load(str(file))
