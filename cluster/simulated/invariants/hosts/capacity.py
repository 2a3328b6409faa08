"""Invariant: no host grants more than it has, and every VM gets its due share."""

from __future__ import annotations

import numpy as np

from cluster.roles.vrm.api.inspection import InventorySnapshot, VrmInspection
from cluster.simulated.invariants.hosts.failover_room import restoring_vrm
from cluster.simulated.invariants.hosts.granted import Frame, Frames, Granted, Published, granted
from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from cluster.simulated.invariants.scene import HostProcess
from fusion.arrays import Bools, Floats, Ints, grown, places, some
from fusion.settings.scheduler import BOTH_THREADS
from fusion.spec import HostSpec
from fusion.units import format_mhz, format_size
from fusion.vms.states import vm_id

#: Views are checked in groups, since they never change: single checks would double the run time.
GROUP_SIZE = 128

#: Tolerance for rounding errors in sums of many floating point numbers.
ROUNDING_MHZ = 1e-3


class Capacity(Invariant):
    """Granted processor time and memory never exceed the capacity of the host.

    Used memory is that of the host's VMs, so that used and free memory add up to the total. A VM is
    granted no more than the smaller of its limit and demand, and no less than its reservation (or
    demand, where that is less), unless the host reports a shortage of reservations. The VRM does
    not commit more memory of a host than there is. Only failovers, the start of the VRM's own VM
    during its outage, and the launch of an overfull state exceed that, up to ``restart_ratio``.
    """

    name = "hosts stay within their capacity"

    def __init__(self) -> None:
        self._hosts: tuple[HostSpec, ...] = ()
        self._overcommitted: Bools = np.empty(0, dtype=np.bool_)
        self._cpu_mhz: Floats = np.empty(0)
        self._core_mhz: Floats = np.empty(0)
        self._threaded: Bools = np.empty(0, dtype=np.bool_)  # hosts with hyper-threads
        self._memory_bytes: Ints = np.empty(0, dtype=np.int64)
        self._most_bytes = self._memory_bytes  # after failovers
        self._before: InventorySnapshot | None = None
        self._frames: dict[HostProcess, Frame] = {}
        self._group: Frames | None = None  # frames of the last group of views
        self._published = Published()

    def check(self, scene: Scene, report: Report) -> None:
        if self._hosts is not scene.hosts:
            self._check_published(scene, report)  # a name may get other hardware
            self._hosts, self._group, self._overcommitted = scene.hosts, None, scene.overcommitted
            self._cpu_mhz = np.array([max(host.vm_cpu_mhz, 0.0) for host in scene.hosts])
            self._threaded = np.array([host.threads_per_core > 1 for host in scene.hosts])
            self._core_mhz = scene.core_mhz
            self._memory_bytes = np.array([max(host.vm_memory_bytes, 0) for host in scene.hosts])
            self._most_bytes = np.array([max(host.restart_memory_bytes, 0) for host in scene.hosts])
        for process in scene.reshaped:
            if process.view is not None:
                self._frames[process] = Frame(scene.now_s, process.rows, process.view)
        if scene.fresh:
            self._published.add(scene, [self._frames[process] for process in scene.fresh])
        if len(self._published.views) >= GROUP_SIZE:
            self._check_published(scene, report)
        if scene.known is not None and scene.known_committed_changed:
            self._check_committed(scene, scene.known, report)
            self._check_overfilled(scene, scene.known, report)
        self._before = scene.known

    def finish(self, scene: Scene, report: Report) -> None:
        self._check_published(scene, report)

    def _check_published(self, scene: Scene, report: Report) -> None:
        published, self._published = self._published, Published()
        if not published.views:
            return
        if self._group is None or not self._group.consists_of(published.frames):
            self._group = Frames.of(published.frames, self._core_mhz, self._overcommitted)
            self._check_memory(self._group, report)  # frames have all figures of memory
        found = granted(published, self._group)
        self._check_processors(found, report)
        self._check_vms(found, report)

    def _check_processors(self, granted: Granted, report: Report) -> None:
        frames = granted.frames
        built_mhz = self._cpu_mhz[frames.row]
        capacity_mhz = np.minimum(granted.capacity_mhz, built_mhz) * frames.on
        if some(self._threaded):
            capacity_mhz = np.minimum(capacity_mhz, self._done_mhz(frames, capacity_mhz))
        used_mhz = np.maximum(granted.used_mhz, granted.vms_used_mhz)
        for k in _rows_where(used_mhz > capacity_mhz + ROUNDING_MHZ):
            report(
                frames.hosts[k],
                at_s=float(granted.at_s[k]),
                text=f"host {frames.hosts[k]} grants {format_mhz(float(used_mhz[k]))} "
                f"and has {format_mhz(float(capacity_mhz[k]))}",
            )

    def _done_mhz(self, frames: Frames, capacity_mhz: Floats) -> Floats:
        """Return the most that the vCPUs of each host do; two threads of a core share it."""
        core_mhz, threaded = self._core_mhz[frames.row], self._threaded[frames.row]
        cores = capacity_mhz / core_mhz / BOTH_THREADS
        shared = np.clip(frames.vcpus - cores, 0.0, cores)
        done = np.minimum(frames.vcpus, cores) + shared * (BOTH_THREADS - 1.0)
        done_mhz: Floats = np.where(threaded, done * core_mhz, np.inf)
        return done_mhz

    def _check_memory(self, frames: Frames, report: Report) -> None:
        built_bytes, most_bytes = self._memory_bytes[frames.row], self._most_bytes[frames.row]
        held_bytes, used_bytes = frames.due_bytes, frames.memory_used_bytes
        for k in _rows_where(held_bytes > most_bytes * frames.on):
            report(
                frames.hosts[k],
                at_s=frames.at_s(k),
                text=f"the VMs on host {frames.hosts[k]} hold {format_size(int(held_bytes[k]))} "
                f"of memory and it has {format_size(int(most_bytes[k] * frames.on[k]))}",
            )
        wrong = (used_bytes != held_bytes) | (frames.memory_bytes != built_bytes)
        for k in _rows_where(wrong):
            report(
                frames.hosts[k],
                at_s=frames.at_s(k),
                text=f"host {frames.hosts[k]} reports {int(used_bytes[k])} of "
                f"{int(frames.memory_bytes[k])} bytes as used; its VMs hold "
                f"{int(held_bytes[k])}, and it was built with {int(built_bytes[k])}",
            )

    def _check_vms(self, granted: Granted, report: Report) -> None:
        frames, used_mhz = granted.frames, granted.vm_used_mhz
        above = used_mhz > granted.vm_most_mhz + ROUNDING_MHZ
        below = used_mhz < granted.vm_least_mhz - ROUNDING_MHZ
        for wrong, bound_mhz, what in (
            (above, granted.vm_most_mhz, "at most"),
            (below, granted.vm_least_mhz, "at least"),
        ):
            for k in _rows_where(wrong):
                vm, host = vm_id(int(frames.vm_number[k])), frames.hosts[frames.vm_host[k]]
                report(
                    vm,
                    host,
                    at_s=float(granted.at_s[frames.vm_host[k]]),
                    text=f"VM {vm} on host {host} is granted {format_mhz(float(used_mhz[k]))}, "
                    f"and is due {what} {format_mhz(float(bound_mhz[k]))}",
                )

    def _check_committed(self, scene: Scene, known: InventorySnapshot, report: Report) -> None:
        committed_bytes = known.host_memory_committed_bytes
        for row in _rows_where(committed_bytes > self._most_bytes):
            report(
                scene.names[row],
                text=f"the VRM has committed {format_size(int(committed_bytes[row]))} of host "
                f"{scene.names[row]}'s {format_size(int(self._most_bytes[row]))} of memory",
            )

    def _check_overfilled(self, scene: Scene, known: InventorySnapshot, report: Report) -> None:
        """Report overfull hosts that have gained more than the VMs which may overfill them."""
        before, facts = self._before, scene.facts
        if before is None or facts is None or before.generation != known.generation:
            return
        committed_bytes = known.host_memory_committed_bytes
        before_bytes = grown(before.host_memory_committed_bytes, len(committed_bytes))
        excess_bytes = committed_bytes - np.maximum(before_bytes, self._memory_bytes)
        for row in _rows_where((excess_bytes > 0) & (committed_bytes <= self._most_bytes)):
            if excess_bytes[row] > _overfilling_bytes(scene, facts, before, scene.names[row]):
                report(
                    scene.names[row],
                    text=f"without a failover, the VRM has raised the memory committed on host "
                    f"{scene.names[row]} to {format_size(int(committed_bytes[row]))} of "
                    f"{format_size(int(self._memory_bytes[row]))}",
                )


def _overfilling_bytes(
    scene: Scene, facts: VrmInspection, before: InventorySnapshot, host: str
) -> int:
    """Return the memory of the VMs that ``host`` got since ``before``, and that may overfill it."""
    allowed = {each.vm.number for each in facts.failovers() if not each.ended}
    allowed |= restoring_vrm(scene, facts)
    is_launch = scene.datacenter.starts_overfull and facts.deploying
    row, rows = scene.names.index(host), before.vm_host_row
    return sum(
        vm.spec.counted_bytes
        for vm in facts.vms()
        if vm.host == host
        and (vm.number >= len(rows) or rows[vm.number] != row)
        and (is_launch or vm.number in allowed)
    )


def _rows_where(holds: Bools) -> list[int]:
    return places(holds).tolist() if some(holds) else []
