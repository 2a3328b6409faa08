"""Invariant for NUMA nodes: VMs are on the nodes of their hosts, and fit there."""

from __future__ import annotations

import numpy as np

from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from cluster.simulated.invariants.scene import HELD, HostProcess
from fusion.arrays import places
from fusion.fleet.numa import NumaUse
from fusion.fleet.view import FleetView
from fusion.settings.guest_memory import PAGE_BYTES
from fusion.units import format_size
from fusion.vms.states import vm_id

#: Deviation of sums of shares from 1 by rounding.
_ROUNDING = 1e-6


class NodesAddUp(Invariant):
    """All vCPUs and all memory of each VM are on nodes, and no node holds more than it has."""

    name = "VMs fit on their NUMA nodes"

    def __init__(self) -> None:
        self._seen: dict[HostProcess, NumaUse] = {}

    def check(self, scene: Scene, report: Report) -> None:
        for process in scene.fresh:
            use = process.agent.numa_use() if process.agent is not None else None
            if use is not None and process.view is not None and use is not self._seen.get(process):
                self._seen[process] = use
                self._check_nodes(scene, process, use, report)
                self._check_vms(process.view, use, report)

    def finish(self, scene: Scene, report: Report) -> None:
        self.check(scene, report)

    def _check_nodes(
        self, scene: Scene, process: HostProcess, use: NumaUse, report: Report
    ) -> None:
        held_bytes = use.memory_at()
        over = held_bytes > use.node_bytes[:, None] + PAGE_BYTES
        for place, node in np.argwhere(over).tolist():
            spec = scene.hosts[process.rows[use.host_row[place]]]
            host, excess_bytes = spec.name, held_bytes[place, node] - use.node_bytes[place]
            if excess_bytes <= spec.restart_memory_bytes - spec.vm_memory_bytes + PAGE_BYTES:
                continue  # pages without frames, of VMs that overfilled the host
            report(
                host,
                text=f"node {node} of host {host} holds {format_size(int(held_bytes[place, node]))}"
                f" of VMs, and it has {format_size(int(use.node_bytes[place]))}",
            )

    def _check_vms(self, view: FleetView, use: NumaUse, report: Report) -> None:
        vms = view.vms
        held = HELD[vms.state] & np.isin(vms.host_row, use.host_row)
        for vm in map(vm_id, np.setxor1d(vms.number[held], use.vm_number).tolist()):
            report(vm, text=f"VM {vm} is on no node of its host")
        for shares, what in ((use.spread.vcpus, "vCPUs"), (use.spread.memory, "memory")):
            wrong = np.abs(shares.sum(axis=1) - 1.0) > _ROUNDING
            wrong |= shares.min(axis=1, initial=0.0) < 0
            for row in places(wrong).tolist():
                vm = vm_id(int(use.vm_number[row]))
                report(vm, text=f"the {what} of VM {vm} on nodes do not add up")
