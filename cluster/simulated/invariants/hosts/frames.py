"""Invariant for frames: overcommitted hosts never give their VMs more memory than there is."""

from __future__ import annotations

import numpy as np

from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from cluster.simulated.invariants.scene import HELD, HostProcess
from fusion.arrays import Ints, places
from fusion.fleet.frames import MemoryUse
from fusion.fleet.view import FleetView
from fusion.settings.guest_memory import PAGE_BYTES
from fusion.spec import HostSpec
from fusion.units import format_size
from fusion.vms.states import vm_id


class FramesAddUp(Invariant):
    """The pages of each VM are in exactly one place each, and those with frames fit on the host.

    What a VM reserves always has frames, except for zero pages, and for pages in the balloon of a
    guest that does not work: it cannot take them back. No overfull host is left out.
    """

    name = "memory frames add up"

    def __init__(self) -> None:
        self._seen: dict[HostProcess, MemoryUse] = {}
        self._hosts: tuple[HostSpec, ...] = ()
        self._frames: Ints = np.empty(0, dtype=np.int64)
        self._overfills = False

    def check(self, scene: Scene, report: Report) -> None:
        if self._hosts is not scene.hosts:
            self._hosts = scene.hosts
            built = [host.vm_frames_bytes // PAGE_BYTES for host in scene.hosts]
            self._frames = np.array(built, dtype=np.int64)
            self._overfills = any(host.restart_ratio for host in scene.hosts)
        for process in scene.reshaped if self._overfills else ():
            self._check_overfull(process, report)
        for process in scene.fresh:
            use = process.agent.memory_use() if process.agent is not None else None
            if use is not None and process.view is not None and use is not self._seen.get(process):
                self._seen[process] = use
                self._check_hosts(scene, process, use, report)
                self._check_vms(process.view, use, report)

    def finish(self, scene: Scene, report: Report) -> None:
        self.check(scene, report)

    def _check_overfull(self, process: HostProcess, report: Report) -> None:
        if process.view is None or process.agent is None:
            return
        hosts, use = process.view.hosts, process.agent.memory_use()
        for k in places(hosts.memory_used_bytes // PAGE_BYTES > self._frames[process.rows]):
            if use is None or k not in use.host_row:
                host = hosts.names[k]
                report(host, text=f"host {host} is overfull, and reclaims no memory")

    def _check_hosts(
        self, scene: Scene, process: HostProcess, use: MemoryUse, report: Report
    ) -> None:
        rows = process.rows[use.host_row]
        used = use.used()
        for k in places(used > self._frames[rows]).tolist():
            host, built = scene.names[rows[k]], int(self._frames[rows[k]]) * PAGE_BYTES
            report(
                host,
                text=f"host {host} uses frames of {format_size(int(used[k]) * PAGE_BYTES)} for "
                f"VMs, and it has {format_size(built)}",
            )

    def _check_vms(self, view: FleetView, use: MemoryUse, report: Report) -> None:
        vms, guests, there = view.vms, use.guests, use.places
        held = HELD[vms.state] & np.isin(vms.host_row, use.host_row)
        counted = np.sort(use.vm_number)
        for vm in map(vm_id, np.setxor1d(np.sort(vms.number[held]), counted).tolist()):
            report(vm, text=f"the frames of VM {vm} are not counted on its host")
        reserved = guests.size - there.ballooned - there.swapped < guests.reserved
        reserved &= guests.works | (there.swapped > 0)
        negative = np.min([there.frames(guests.size), *there], axis=0, initial=0) < 0
        contents = there.written + there.shared + there.ballooned > guests.size
        for wrong, what in (
            (negative | contents, "has pages in two places"),
            (there.swapped > there.written, "has swapped pages without content"),
            (reserved, "has fewer frames than it reserves"),
        ):
            for k in places(wrong).tolist():
                vm = vm_id(int(use.vm_number[k]))
                report(vm, text=f"VM {vm} {what}")
