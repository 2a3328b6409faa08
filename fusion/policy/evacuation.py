"""Plan for emptying a host by migration: destinations, order, and VMs that cannot leave.

The largest VMs go first. The host is empty only when the last VM has left, and simultaneous
migrations share its link: a large one at the end would use it alone for a long time (Graham,
"Bounds on multiprocessing timing anomalies", 1969: longest first takes at most a third longer than
the shortest possible time). This order also leaves the most room for VMs that are hard to place.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from functools import partial

import numpy as np

from fusion.arrays import Floats
from fusion.policy.migration_facts import HostFacts, VmFacts, snapshot_of
from fusion.policy.placement import (
    FilterAndWeigh,
    HostsSnapshot,
    PlacementPolicy,
    PlacementRequest,
)
from fusion.policy.rules import NOWHERE, Tenancy
from fusion.policy.snapshot import companions
from fusion.policy.stuck_vms import why_unmovable, why_unplaced
from fusion.policy.suitable_hosts import SuitableHosts
from fusion.settings.migration import MigrationSettings
from fusion.spec import ClusterSpec, HostSpec

#: More than the free memory of any host.
_LAST_BYTES = 2.0**62


@dataclass(frozen=True, slots=True)
class Move:
    """Migration of a VM to its destination."""

    vm: VmFacts
    destination: str


@dataclass(frozen=True, slots=True)
class StuckVm:
    """VM that cannot leave, and the reason."""

    vm: VmFacts
    reason: str


@dataclass(frozen=True, slots=True)
class EvacuationPlan:
    """Plan for all VMs of a host: ``moves`` in their order, with room for all of them together."""

    moves: tuple[Move, ...]
    stuck: tuple[StuckVm, ...]


def evacuation(
    vms: Sequence[VmFacts],
    source: HostSpec,
    hosts: Sequence[HostFacts],
    cluster: ClusterSpec,
    *,
    policy: PlacementPolicy,
    settings: MigrationSettings,
    tenancy: Tenancy | None = None,
    others: Sequence[VmFacts] = (),
) -> EvacuationPlan:
    """Return the plan for emptying ``source`` of ``vms``.

    The cluster's ``policy`` chooses the destinations. If it leaves a VM without one, all are packed
    as tightly as possible instead (best fit decreasing), provided that more VMs can leave then.
    ``tenancy`` has a column for each of ``hosts``, and counts none of ``vms``. Hosts with room for
    ``others`` are preferred for VMs that rules keep together with these.
    """
    by_size = sorted(vms, key=lambda vm: (-vm.spec.counted_bytes, vm.number))
    # Without another host, no remedy for a single VM would help.
    is_alone = all(host.spec.name == source.name for host in hosts)
    refusals = {vm.number: "" if is_alone else why_unmovable(vm, settings) for vm in by_size}
    leaving = [vm for vm in by_size if not refusals[vm.number]]
    stuck = [vm for vm in by_size if refusals[vm.number]]
    place = partial(_placed, leaving, stuck, source, hosts, cluster, tenancy=tenancy, others=others)
    chosen, reasons = place(policy=policy)
    if len(chosen) < len(leaving):
        fitted = place(policy=BEST_FIT)
        chosen, reasons = max((chosen, reasons), fitted, key=lambda placed: len(placed[0]))
    return EvacuationPlan(
        moves=tuple(Move(vm, chosen[vm.number]) for vm in leaving if vm.number in chosen),
        stuck=tuple(
            StuckVm(vm, refusals[vm.number] or reasons[vm.number])
            for vm in by_size
            if vm.number not in chosen
        ),
    )


def _placed(
    vms: Sequence[VmFacts],
    stuck: Sequence[VmFacts],
    source: HostSpec,
    hosts: Sequence[HostFacts],
    cluster: ClusterSpec,
    *,
    policy: PlacementPolicy,
    tenancy: Tenancy | None,
    others: Sequence[VmFacts],
) -> tuple[dict[int, str], dict[int, str]]:
    """Return the destinations by VM number, and the reasons of VMs without one.

    Each VM takes account of those placed before it. Rules may hold a VM back because another one
    stays, so all are placed again whenever one of them is found to be ``stuck``.
    """
    row_of = {host.spec.name: row for row, host in enumerate(hosts)}
    suitable = SuitableHosts(source, hosts, cluster)
    reasons: dict[int, str] = {}
    while True:
        now = snapshot_of(hosts, np.zeros(len(hosts), dtype=np.bool_))
        if tenancy is not None:
            tenancy = tenancy.copy()
            for vm in stuck:
                tenancy.add(vm.rules, row_of.get(source.name, NOWHERE))
            leaving = companions((vm.request for vm in (*vms, *others)), tenancy.rules)
            now = replace(now, tenancy=tenancy.copy(), companions=leaving)
        destinations, left = {}, list(hosts)
        for vm in vms:
            for passing in suitable.preferred(vm, suitable.of(vm, left)):
                decision = policy.place(vm.request, replace(now, kept_back=~passing))
                if decision.host is not None:
                    break
            if decision.host is not None:
                now.commit(row_of[decision.host], vm.request)
                destinations[vm.number] = decision.host
                if vm.with_disks and decision.host not in vm.replicas:
                    row = row_of[decision.host]
                    left[row] = left[row].with_space(left[row].space_for(vm.spec, cluster))
        for vm in vms:
            if vm.number not in destinations:
                reasons[vm.number] = why_unplaced(vm, source, left, now, cluster)
        stuck = [vm for vm in vms if vm.number not in destinations and vm.rules]
        if now.tenancy is None or not stuck:
            return destinations, reasons
        vms = [vm for vm in vms if vm.number in destinations or not vm.rules]


def _tightness(request: PlacementRequest, hosts: HostsSnapshot) -> Floats:
    """Return the free memory of each host with the VM. Hosts whose CPUs would be overcommitted are
    last.
    """
    left_bytes: Floats = np.subtract(
        hosts.memory_free_bytes, request.memory_bytes, dtype=np.float64
    )
    promised_mhz = hosts.cpu_committed_mhz + request.cpu_mhz
    lacks_cpu = promised_mhz > hosts.cpu_mhz
    return left_bytes + np.where(lacks_cpu, _LAST_BYTES, 0.0)


BEST_FIT: PlacementPolicy = FilterAndWeigh(_tightness)
