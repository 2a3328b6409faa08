"""Admission control: capacity that a cluster keeps free for failovers.

It is checked before a VM starts or reserves more, with all VMs as they would be then, on the hosts
in use. Restarts after a failure are not checked, since the capacity is kept for them.

A cluster counts either the memory of its VMs, or their reservations, as vSphere does. Reservations
say nothing about the room that VMs need to run well, so they only decide what is admitted. Power
management and the room for a host failure take the policy ``by_memory``.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Sequence
from dataclasses import dataclass, replace

import numpy as np

from fusion.arrays import Floats, Ints
from fusion.spec import Admission, AdmissionKind, ClusterSpec, HostSpec, VmSpec
from fusion.units import MIB, format_mhz, format_size

#: Assumed CPU need of a VM without a reservation, as in vSphere.
LEAST_CPU_MHZ = 32.0

#: Memory that the hypervisor needs for each VM, where reservations are counted. Assumed: vSphere's
#: own figure depends on the VM's size.
OVERHEAD_BYTES = 128 * MIB

#: Allowed rounding error, as a share.
_ROUNDING = 1e-9

_MEMORY_RESERVATION = "memory reservation"


@dataclass(frozen=True, slots=True)
class Member:
    """Host of the cluster, with its capacity for VMs.

    ``reservable_bytes`` is less than its memory if that is overcommitted, and 0 otherwise.
    """

    name: str
    cpu_mhz: float
    memory_bytes: int
    reservable_bytes: int = 0

    @staticmethod
    def of(spec: HostSpec) -> Member:
        frames_bytes = spec.vm_frames_bytes if spec.overcommitted else 0
        return Member(spec.name, spec.vm_cpu_mhz, spec.vm_memory_bytes, frames_bytes)

    def without_overcommit(self) -> Member:
        """Return the host with only the memory that VMs can reserve."""
        return Member(self.name, self.cpu_mhz, self.reservable_bytes or self.memory_bytes)


@dataclass(frozen=True, slots=True)
class ClusterLoad:
    """Guaranteed needs of a VM: its CPU reservation and its memory, of which it reserves a part.

    Hosts keep ``reserved_bytes`` for it, which can be more than its ``stated_reservation_bytes``.
    """

    cpu_mhz: float
    memory_bytes: int
    reserved_bytes: int = 0
    stated_reservation_bytes: int = 0

    @staticmethod
    def of(spec: VmSpec) -> ClusterLoad:
        cpu_mhz = max(spec.cpu.reservation_mhz, LEAST_CPU_MHZ)
        return ClusterLoad(
            cpu_mhz, spec.counted_bytes, spec.reserved_bytes, spec.stated_reservation_bytes
        )

    def counted_by(self, admission: Admission) -> ClusterLoad:
        """Return the needs that the decisions of ``admission`` count."""
        if not admission.counts_reservations:
            return self
        return ClusterLoad(self.cpu_mhz, self.stated_reservation_bytes + OVERHEAD_BYTES)

    def exceeds(self, other: ClusterLoad) -> bool:
        """Return whether this needs more CPU, or needs or reserves more memory than ``other``."""
        return (
            self.cpu_mhz > other.cpu_mhz
            or self.memory_bytes > other.memory_bytes
            or self.reserved_bytes > other.reserved_bytes
        )


@dataclass(frozen=True, slots=True)
class SlotTable:
    """Division of the cluster into slots, each large enough for any of its VMs."""

    cpu_mhz: float
    memory_bytes: int
    per_host: tuple[int, ...]  # in the order of the hosts
    used: int

    @property
    def total(self) -> int:
        return sum(self.per_host)


@dataclass(frozen=True, slots=True)
class AdmissionVerdict:
    """Decision of admission control. ``why`` names the capacity kept free, or the shortage and its
    remedies.

    ``tolerated_hosts`` is the number of hosts, the largest first, that may fail while all VMs still
    have room for what is counted: by slots if there are slots, otherwise by sums of CPU and memory.
    """

    admitted: bool
    why: str
    tolerated_hosts: int
    slots: SlotTable | None = None


@dataclass(frozen=True, slots=True)
class _Columns:
    """CPU in MHz and memory in bytes, ``[N]`` each."""

    cpu_mhz: Floats
    memory_bytes: Ints

    @staticmethod
    def of(rows: Sequence[Member] | Sequence[ClusterLoad]) -> _Columns:
        return _Columns(
            np.array([row.cpu_mhz for row in rows], dtype=np.float64),
            np.array([row.memory_bytes for row in rows], dtype=np.int64),
        )


@dataclass(frozen=True, slots=True)
class _Reducible:
    """Settings of VMs that make them count for less if an operator lowers them; empty for none."""

    cpu: str
    memory: str

    @staticmethod
    def of(vms: Sequence[ClusterLoad], memory: str) -> _Reducible:
        reserves_cpu = any(vm.cpu_mhz > LEAST_CPU_MHZ for vm in vms)
        return _Reducible("CPU reservation" if reserves_cpu else "", memory)

    def advice(self, how: str, *, lacks_cpu: bool, lacks_memory: bool) -> str:
        """Return advice that puts the settings into ``how``, if these can end each shortage."""
        settings = [self.cpu] * lacks_cpu + [self.memory] * lacks_memory
        return how.format(" and ".join(settings)) if settings and all(settings) else "stop VMs"


def by_memory(admission: Admission) -> Admission:
    """Return the same policy, counting the memory of VMs."""
    return replace(admission, counts_reservations=False)


def kept_free(admission: Admission) -> str:
    """Return the resources that ``admission`` keeps free for failures, as text."""
    is_by_reservations = admission.counts_reservations and admission.kind is not AdmissionKind.NONE
    return _kept_free(admission) + (" (counting reservations)" if is_by_reservations else "")


def _kept_free(admission: Admission) -> str:
    match admission.kind:
        case AdmissionKind.NONE:
            return "none"
        case AdmissionKind.SLOTS:
            hosts = admission.tolerated_hosts
            return f"slots for {hosts} host failure{'s' if hosts != 1 else ''}"
        case AdmissionKind.PERCENTAGE:
            return (
                f"{admission.cpu_percent:g} % of CPU and "
                f"{admission.memory_percent:g} % of memory kept free"
            )
        case AdmissionKind.SPARE_HOSTS:
            return f"spare hosts: {', '.join(admission.spare_hosts)}"


def judge(
    admission: Admission, hosts: Sequence[Member], vms: Sequence[ClusterLoad]
) -> AdmissionVerdict:
    """Return whether ``hosts`` can hold ``vms`` and keep free the capacity that ``admission``
    requires.

    Where memory is overcommitted, that applies to the reserved memory alone as well.
    """
    if admission.counts_reservations:
        return _judge_reservations(admission, hosts, vms)
    verdict = _judge(admission, hosts, vms, _Reducible.of(vms, "memory"))
    if not verdict.admitted or admission.kind is AdmissionKind.NONE:
        return verdict
    reserved = _reserved(hosts, vms)
    if reserved is None:
        return verdict
    of_reserved = _judge(admission, *reserved, _Reducible.of(vms, _MEMORY_RESERVATION))
    if of_reserved.admitted:
        return verdict
    return replace(of_reserved, why=f"{of_reserved.why} (only reserved memory counts here)")


def shortage(admission: Admission, hosts: Sequence[Member], vms: Sequence[ClusterLoad]) -> str:
    """Return why ``judge`` does not admit ``vms``; empty if it does."""
    verdict = judge(admission, hosts, vms)
    return "" if verdict.admitted else verdict.why


def keeps_room(cluster: ClusterSpec) -> bool:
    """Return whether admission control is on."""
    return cluster.ha and cluster.admission.kind is not AdmissionKind.NONE


def missing_reserve(
    admission: Admission, hosts: Sequence[Member], vms: Sequence[ClusterLoad]
) -> str:
    """Return why a cluster lacks the reserve of ``admission``; empty if it has it.

    Without one of its spare hosts, the reserve is room for the VMs of the largest host.
    """
    if {it.name for it in hosts}.issuperset(admission.spare_hosts):
        return shortage(admission, hosts, vms)
    is_tolerated = not vms or judge(Admission(), hosts, vms).tolerated_hosts > 0
    return "" if is_tolerated else "there would be no room for its VMs after a host failure"


def admit(
    new: Sequence[ClusterLoad],
    admission: Admission,
    hosts: Sequence[Member],
    vms: Sequence[ClusterLoad],
) -> tuple[int, str]:
    """Return how many of the ``new`` VMs, in their order, are admitted in addition to ``vms``, and
    why the next one is not.
    """

    def why_not(count: int) -> str:
        return shortage(admission, hosts, [*vms, *new[:count]])

    if not new or not why_not(len(new)):
        return len(new), ""
    # Each VM leaves less room, so a binary search finds the last that is admitted.
    admitted = bisect_right(range(1, len(new)), False, key=lambda count: bool(why_not(count)))
    return admitted, why_not(admitted + 1)


def _reserved(
    hosts: Sequence[Member], vms: Sequence[ClusterLoad]
) -> tuple[list[Member], list[ClusterLoad]] | None:
    """Return hosts with the memory that VMs can reserve, and the VMs that reserve some; ``None``
    where reservations always fit.
    """
    if not any(host.reservable_bytes for host in hosts):
        return None
    reserving = [replace(vm, memory_bytes=vm.reserved_bytes) for vm in vms if vm.reserved_bytes]
    members = [replace(host, memory_bytes=host.reservable_bytes) for host in hosts]
    return (members, reserving) if reserving else None


def _judge_reservations(
    admission: Admission, hosts: Sequence[Member], vms: Sequence[ClusterLoad]
) -> AdmissionVerdict:
    reserves_memory = any(vm.stated_reservation_bytes for vm in vms)
    verdict = _judge(
        admission,
        [host.without_overcommit() for host in hosts],
        [vm.counted_by(admission) for vm in vms],
        _Reducible.of(vms, _MEMORY_RESERVATION if reserves_memory else ""),
    )
    counted = f"each VM counts as its reservation plus {format_size(OVERHEAD_BYTES)} of overhead"
    return verdict if verdict.admitted else replace(verdict, why=f"{verdict.why} ({counted})")


def _judge(
    admission: Admission,
    hosts: Sequence[Member],
    vms: Sequence[ClusterLoad],
    reducible: _Reducible,
) -> AdmissionVerdict:
    room, loads = _Columns.of(hosts), _Columns.of(vms)
    match admission.kind:
        case AdmissionKind.NONE:
            return AdmissionVerdict(
                True, "doesn't reserve any failover capacity", _tolerated(room, loads)
            )
        case AdmissionKind.SLOTS:
            return _judge_slots(admission.tolerated_hosts, hosts, room, loads, reducible)
        case AdmissionKind.PERCENTAGE:
            return _judge_percentage(admission, room, loads, reducible)
        case AdmissionKind.SPARE_HOSTS:
            return _judge_spares(admission.spare_hosts, hosts, room, loads, reducible)


def spares(admission: Admission, hosts: Sequence[Member], vms: Sequence[ClusterLoad]) -> int:
    """Return how many of ``hosts`` can be switched off, whichever these are, while the others hold
    ``vms`` and keep the required capacity free. One always stays, and those that are kept spare do.

    It counts the memory of VMs, whatever the decisions of ``admission`` count.
    """
    members = [host for host in hosts if host.name not in admission.spare_hosts]
    found = _spares(admission, members, vms)
    if (reserved := _reserved(members, vms)) is not None:
        found = min(found, _spares(admission, *reserved))
    return max(min(found, len(members) - 1), 0)


def _spares(admission: Admission, members: Sequence[Member], vms: Sequence[ClusterLoad]) -> int:
    """Return how many of ``members`` are not needed, negative if they are too few."""
    room, loads, usable = _Columns.of(members), _Columns.of(vms), (1.0, 1.0)
    if admission.kind is AdmissionKind.SLOTS:
        return max(_tolerated_by_slots(_slots(room, loads)), 0) - admission.tolerated_hosts
    if admission.kind is AdmissionKind.PERCENTAGE:
        usable = 1 - admission.cpu_percent / 100, 1 - admission.memory_percent / 100
    return _tolerated(room, loads, usable)


# --- slots


def _judge_slots(
    wanted: int, hosts: Sequence[Member], room: _Columns, loads: _Columns, reducible: _Reducible
) -> AdmissionVerdict:
    slots = _slots(room, loads)
    tolerated = _tolerated_by_slots(slots)
    size = f"{format_mhz(slots.cpu_mhz)} and {format_size(slots.memory_bytes)}"
    if tolerated >= wanted:
        why = (
            f"tolerates {_counted(tolerated, 'host failure')}: {slots.used} of "
            f"{_counted(slots.total, 'slot')} in use, each {size}"
        )
        return AdmissionVerdict(True, why, tolerated, slots)
    if wanted > len(hosts):
        why = (
            f"can't tolerate {_counted(wanted, 'host failure')} with {len(hosts)} in service; add "
            "hosts, or tolerate fewer failures"
        )
    else:
        per_host = np.array(slots.per_host, dtype=np.int64)
        order = np.argsort(-per_host, kind="stable")  # hosts with the most slots fail first
        failed, left = [hosts[row].name for row in order[:wanted].tolist()], order[wanted:]
        without = f" without {_listed(failed)}" if failed else ""
        by_cpu, by_bytes = _slots_by_resource(room, slots.cpu_mhz, slots.memory_bytes)
        advice = reducible.advice(
            "lower the largest VM {}",
            lacks_cpu=bool((by_cpu <= by_bytes)[left].any()),
            lacks_memory=bool((by_bytes <= by_cpu)[left].any()),
        )
        why = (
            f"has {_counted(int(per_host[left].sum()), 'slot')} of {size}{without}, but needs "
            f"{slots.used}; add hosts, {advice}, or tolerate fewer failures; with mixed VM sizes, "
            "the percentage policy reserves less"
        )
    return AdmissionVerdict(False, why, max(tolerated, 0), slots)


def _slots(room: _Columns, loads: _Columns) -> SlotTable:
    """Divide hosts into slots with the largest CPU load and the largest memory among the VMs."""
    cpu_mhz = max(float(loads.cpu_mhz.max(initial=0.0)), 1.0)
    memory_bytes = max(int(loads.memory_bytes.max(initial=0)), 1)
    per_host = np.minimum(*_slots_by_resource(room, cpu_mhz, memory_bytes))
    return SlotTable(cpu_mhz, memory_bytes, tuple(per_host.tolist()), len(loads.cpu_mhz))


def _slots_by_resource(room: _Columns, cpu_mhz: float, memory_bytes: int) -> tuple[Ints, Ints]:
    """Return the slots of a size for which each host has the CPU, and the memory."""
    by_cpu = np.floor(room.cpu_mhz / cpu_mhz * (1 + _ROUNDING)).astype(np.int64)
    return by_cpu, room.memory_bytes // memory_bytes


def _tolerated_by_slots(slots: SlotTable) -> int:
    """Return how many hosts may fail, those with the most slots first; -1 if all are too few."""
    lost = np.cumsum([0, *sorted(slots.per_host, reverse=True)])  # by number of failed hosts
    return int((slots.total - lost >= slots.used).sum()) - 1


# --- percentage and spare hosts


def _judge_percentage(
    admission: Admission, room: _Columns, loads: _Columns, reducible: _Reducible
) -> AdmissionVerdict:
    tolerated = _tolerated(room, loads)
    cpu_free = _free_percent(room.cpu_mhz, loads.cpu_mhz)
    memory_free = _free_percent(room.memory_bytes, loads.memory_bytes)
    kept = (
        f"reserves {admission.cpu_percent:g} % of its CPU and {admission.memory_percent:g} % of "
        "its memory for failovers"
    )
    have = f"{cpu_free:.1f} % and {memory_free:.1f} %"
    spare_cpu, spare_memory = (
        cpu_free - admission.cpu_percent,
        memory_free - admission.memory_percent,
    )
    if advice := _advice_on_shares(spare_cpu, spare_memory, reducible):
        why = (
            f"{kept}, but only {have} would be free; add hosts, {advice}, or lower the percentages"
        )
        return AdmissionVerdict(False, why, tolerated)
    return AdmissionVerdict(True, f"{kept}: {have} are free", tolerated)


def _judge_spares(
    spares: Sequence[str],
    hosts: Sequence[Member],
    room: _Columns,
    loads: _Columns,
    reducible: _Reducible,
) -> AdmissionVerdict:
    tolerated = _tolerated(room, loads)
    others = np.array([host.name not in spares for host in hosts], dtype=np.bool_)
    cpu_free = _free_percent(room.cpu_mhz[others], loads.cpu_mhz)
    memory_free = _free_percent(room.memory_bytes[others], loads.memory_bytes)
    kept = f"reserves {_listed(spares)} for failovers"
    if advice := _advice_on_shares(cpu_free, memory_free, reducible):
        count = _counted(int(others.sum()), "other host")
        why = (
            f"{kept}, and {100 - cpu_free:.1f} % of the CPU and {100 - memory_free:.1f} % of the "
            f"memory on its {count} would be taken; add hosts, {advice}, or reserve fewer spare "
            "hosts"
        )
        return AdmissionVerdict(False, why, tolerated)
    return AdmissionVerdict(
        True, kept + (", but no spare host is in service" if others.all() else ""), tolerated
    )


def _advice_on_shares(spare_cpu: float, spare_memory: float, reducible: _Reducible) -> str:
    """Return what to do about VMs if either percentage is negative; otherwise nothing."""
    lacks_cpu, lacks_memory = spare_cpu < -100 * _ROUNDING, spare_memory < -100 * _ROUNDING
    if not (lacks_cpu or lacks_memory):
        return ""
    return reducible.advice("lower the VMs' {}", lacks_cpu=lacks_cpu, lacks_memory=lacks_memory)


def _free_percent(have: Floats | Ints, taken: Floats | Ints) -> float:
    """Return the free share in per cent, negative if more is taken than available."""
    total = float(have.sum())
    if total <= 0:
        return -100.0 if taken.sum() > 0 else 0.0
    return 100.0 * (1.0 - float(taken.sum()) / total)


def _tolerated(room: _Columns, loads: _Columns, usable: tuple[float, float] = (1.0, 1.0)) -> int:
    """Return the number of hosts that may fail, the largest first in each of CPU and memory, of
    which only a share is ``usable``.
    """
    counts = []
    for have, taken, share in (
        (room.cpu_mhz, loads.cpu_mhz, usable[0]),
        (room.memory_bytes, loads.memory_bytes, usable[1]),
    ):
        left = share * (have.sum() - np.cumsum(np.sort(have)[::-1]))
        counts.append(int((left >= taken.sum() * (1 - _ROUNDING)).sum()))
    return min(counts)


# --- text


def _counted(count: int, what: str) -> str:
    return f"{count} {what}" if count == 1 else f"{count} {what}s"


def _listed(names: Sequence[str]) -> str:
    if len(names) > 3:
        return f"{', '.join(names[:2])} and {len(names) - 2} more"
    return " and ".join([", ".join(names[:-1]), names[-1]] if len(names) > 1 else names)
