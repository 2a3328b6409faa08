"""Assumptions on boots and on late storage that could reverse a verdict.

Each is a phase in which the model is known to be quicker or more patient than real systems.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterator, Sequence, Set

from fusion.availability.assumed_values import (
    LONGEST_RESTART_TIMEOUT_S,
    SHORTEST_RESTART_TIMEOUT_S,
)
from fusion.availability.guest_record.entries import DownCause
from fusion.availability.written_keys import written_key
from fusion.base.names import some_of
from fusion.chaos.experiment.evidence import ObservedFault, Run
from fusion.chaos.experiment.limits.question import Question
from fusion.chaos.faults.kinds import Extent, spec_of
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.outage_account import OutageAccount
from fusion.health.accounts.waits import Wait
from fusion.health.accounts.words import format_span
from fusion.policy.availability.restart_plan import RESTART_TIMEOUT_KEY, restart_plan
from fusion.spec import ArraySpec, ClusterSpec, Datacenter, VmSpec
from fusion.storage.load_boots import reads_to_boot

#: Longest plausible delay by a boot storm.
_LONGEST_STORM_S = 600.0

#: Boots at a time that make a storm on any array, and the operations a second of a heavy boot.
_MANY_BOOTS = 10
_BOOT_IOPS = 450.0

_FOR_ARRAYS = (WaitCause.NO_STORAGE, WaitCause.ARRAY_BOOT)
_FOR_HOSTS = (WaitCause.SITE_DOWN, WaitCause.HOST_BOOT, WaitCause.START_DELAY, WaitCause.START_TURN)


def best_cases(question: Question) -> Iterator[str]:
    """Yield a clause on each optimistic phase on which a pass rests."""
    vms, run, site = question.specs, question.run, question.site
    used = {volume.array for vm in vms for volume in site.volumes_of(vm)}
    arrays = [array for array in site.arrays if array.name in used and not array.on_hosts]
    if question.could_fail_after(_LONGEST_STORM_S):
        yield from _boots_without_reads(question.vms, arrays, run, site)
    yield from _unlimited_storage_waits(vms, run, site)


def unordered_boots(groups: Sequence[Sequence[str]], run: Run, site: Datacenter) -> str:
    """Return a clause if VMs of several ``groups`` of one service booted together without needs."""
    members = {vm for group in groups for vm in group}
    if any(vm.spec.boot_needs for vm in site.vms if vm.spec.name in members):
        return ""
    sets = [set(group) for group in groups]
    if members in sets:
        return ""
    boots = [boot for boot in _boots(run) if boot.vm in members]
    for at_s in sorted({boot.from_s for boot in boots}):
        together = {boot.vm for boot in boots if boot.from_s <= at_s < boot.to_s}
        if len(together) > 1 and not any(together <= group for group in sets):
            return f"{some_of(sorted(together))} can boot in any order (vms.boot_needs)"
    return ""


def early_give_up(account: OutageAccount | None, run: Run, site: Datacenter) -> str:
    """Return a clause if HA gave up by an assumed timeout, and a plausible one would suffice."""
    for wait in account.awaited if account else ():
        if wait.key == RESTART_TIMEOUT_KEY and (cluster := _cluster_of(wait.vm, site)):
            timeout_s = cluster.restart_timeout_s or 0.0
            late_s = array_returns_s(wait.subject, run, site) - wait.from_s
            is_assumed = not _is_written(RESTART_TIMEOUT_KEY, cluster.name, site)
            if is_assumed and timeout_s + late_s <= LONGEST_RESTART_TIMEOUT_S:
                more = f"given {format_span(max(late_s, 1.0))} more, HA would start {wait.vm}"
                return f"{RESTART_TIMEOUT_KEY} {format_span(timeout_s)}; {more}"
    return ""


def array_returns_s(name: str, run: Run, site: Datacenter) -> float:
    """Return the instant of ``run`` from which an array answers again; infinite if it does not."""
    array = next((array for array in site.arrays if array.name == name), None)
    faults = [fault for fault in run.faults if array and _affects(fault, array, site)]
    if array is None or not faults or any(fault.to_the_end for fault in faults):
        return math.inf
    return max(fault.ended_s + _boot_after_s(array, fault) for fault in faults)


def _boots_without_reads(
    asked: Set[str], arrays: Sequence[ArraySpec], run: Run, site: Datacenter
) -> Iterator[str]:
    specs = (vm.spec for vm in site.vms if vm.spec.volumes and not reads_to_boot(vm.spec))
    array_of = {vm.name: vm.volumes[0].array for vm in specs}
    boots = [boot for boot in _boots(run) if boot.vm in array_of]
    most = Counter[str]()
    for at_s in {boot.from_s for boot in boots if boot.vm in asked}:
        most |= Counter(array_of[it.vm] for it in boots if it.from_s <= at_s + 1.0 < it.to_s)
    for array in arrays:
        count = most[array.name]
        if count >= _MANY_BOOTS or (count > 1 and count * _BOOT_IOPS > array.iops):
            yield f"{count} VMs boot simultaneously without reading from {array.name} (vms.disk)"


def _unlimited_storage_waits(vms: Sequence[VmSpec], run: Run, site: Datacenter) -> Iterator[str]:
    """Yield a clause on the longest wait of a start for its array, if no chosen limit covers it."""
    waits_of: dict[str, list[Wait]] = {}
    for wait in run.waits:
        waits_of.setdefault(wait.vm, []).append(wait)
    clusters = {cluster.name: cluster for cluster in site.clusters}
    late = []
    for vm in (vm for vm in vms if vm.name in waits_of):
        cluster = clusters[vm.cluster]
        key = restart_plan(vm, cluster, site).timeout_key
        if not key:
            continue
        least_s = SHORTEST_RESTART_TIMEOUT_S if key == RESTART_TIMEOUT_KEY else 2 * site.renewal_s
        waited_s = _waited_for_array_s(waits_of[vm.name], run, site)
        if waited_s > least_s and not _is_written(key, cluster.name, site):
            late.append((waited_s, vm.name, key))
    if late:
        waited_s, name, key = max(late)
        yield (
            f"{name} waits {format_span(waited_s)} for storage before starting; a real platform "
            f"may give up sooner ({key})"
        )


def _waited_for_array_s(waits: Sequence[Wait], run: Run, site: Datacenter) -> float:
    """Return the longest time for which a host could have started a VM, but for its array."""
    boots_s = [wait.from_s for wait in waits if wait.cause is WaitCause.GUEST_BOOT]
    lost_s = [
        step.from_s
        for outage in run.guest_outages
        if outage.vm == waits[0].vm
        for step in outage.steps
        if step.cause in (DownCause.HOST_DEAD, DownCause.HALTED)
    ]
    longest_s = 0.0
    for wait in waits:
        is_for_array = wait.cause in _FOR_ARRAYS and wait.subject not in site.pools
        losses_s = [at_s for at_s in lost_s if at_s < wait.to_s]
        if not is_for_array or not losses_s or not any(at_s >= wait.to_s - 1.0 for at_s in boots_s):
            continue
        hosts_s = [it.to_s for it in waits if it.cause in _FOR_HOSTS and it.to_s > max(losses_s)]
        could_start_s = max(hosts_s, default=max(losses_s) + site.lease_s)
        longest_s = max(longest_s, wait.to_s - max(could_start_s, wait.from_s))
    return longest_s


def _boots(run: Run) -> list[Wait]:
    """Return the boots of guests after failures."""
    return [
        Wait(outage.vm, WaitCause.GUEST_BOOT, outage.vm, step.from_s, to_s)
        for outage in run.guest_outages
        for step, to_s in outage.periods()
        if step.cause is DownCause.BOOTING
    ]


def _boot_after_s(array: ArraySpec, fault: ObservedFault) -> float:
    spec = spec_of(fault.kind)
    is_power_cut = spec.extent is Extent.SITE or fault.is_power_cut
    return array.boot_after_s(is_power_cut=is_power_cut) if is_power_cut or spec.kills_server else 0


def _affects(fault: ObservedFault, array: ArraySpec, site: Datacenter) -> bool:
    if spec_of(fault.kind).extent is Extent.SITE:
        return site.name in fault.targets
    return not {array.name, *array.nodes}.isdisjoint(fault.targets)


def _cluster_of(vm: str, site: Datacenter) -> ClusterSpec | None:
    names = {planned.spec.cluster for planned in site.vms if planned.spec.name == vm}
    return next((cluster for cluster in site.clusters if cluster.name in names), None)


def _is_written(key: str, owner: str, site: Datacenter) -> bool:
    return written_key(key, owner) in site.written_keys
