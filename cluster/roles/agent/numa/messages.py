"""Message with the NUMA nodes of a host, and the places of its VMs on them."""

from __future__ import annotations

import numpy as np

from cluster.rpc.v1 import agent_pb2
from fusion.fleet.numa import NumaUse
from fusion.fleet.view import FleetView
from fusion.spec import HostSpec


def host_numa(spec: HostSpec, view: FleetView, use: NumaUse | None) -> agent_pb2.HostNuma:
    """Return the nodes of the host with ``spec``, which is one of ``view``."""
    reply = agent_pb2.HostNuma(host=spec.name, placement=spec.numa.placement)
    if use is None or spec.numa.nodes == 1:
        return reply
    place = int(use.host_row.searchsorted(view.hosts.names.index(spec.name)))
    rows = np.flatnonzero(use.host == place)
    demand_mhz, used_bytes = use.demand_at()[place], use.memory_at()[place]
    for node in range(spec.numa.nodes):
        reply.nodes.add(
            cpu_mhz=float(use.node_mhz[place]),
            cpu_demand_mhz=float(demand_mhz[node]),
            memory_bytes=int(use.node_bytes[place]),
            memory_used_bytes=round(float(used_bytes[node])),
            vms=int(np.count_nonzero(use.spread.vcpus[rows, node])),
        )
    names = dict(zip(view.vms.number.tolist(), view.vms.names, strict=True))
    for row in rows.tolist():
        waits = float(use.stalls[row])
        reply.vms.add(
            number=int(use.vm_number[row]),
            name=names.get(int(use.vm_number[row]), ""),
            vcpu_share=use.spread.vcpus[row, : spec.numa.nodes].tolist(),
            memory_share=use.spread.memory[row, : spec.numa.nodes].tolist(),
            remote_share=float(use.remote[row]),
            slower_share=waits / (1.0 + waits),
            virtual_nodes=bool(use.aware[row]),
        )
    return reply
