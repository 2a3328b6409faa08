"""The time for which each restart will wait for the restarts of other VMs."""

from __future__ import annotations

import heapq
import math
from collections.abc import Mapping, Sequence
from dataclasses import replace

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.waits.host_waits import HostWaits
from fusion.health.accounts.causes import Cause
from fusion.health.accounts.waits import Wait
from fusion.policy.availability.restart_plan import STEP_TIMEOUT_S
from fusion.policy.availability.restarts import rank
from fusion.spec import ClusterSpec


def with_turns(waits: Mapping[Vm, Sequence[Wait]], core: Core, hosts: HostWaits) -> list[Wait]:
    """Return all ``waits``, in which each wait for the restart queue has its expected length."""
    now_s = core.clock.now()
    by_cluster: dict[str, dict[Vm, Sequence[Wait]]] = {}
    for vm, own in waits.items():
        by_cluster.setdefault(vm.spec.cluster, {})[vm] = own
    completed: list[Wait] = []
    for name, of_cluster in by_cluster.items():
        ready_s = {
            vm: max(now_s, *map(_queued_s, own))
            for vm, own in of_cluster.items()
            if any(map(_leads_to_queue, own)) and not any(wait.needs_operator for wait in own)
        }
        starts_s = {}
        if ready_s:
            cluster, candidates = core.inventory.cluster(name), hosts.of_cluster(name)
            slots = max(len(candidates.usable) or len(candidates.booting), 1)
            slots *= cluster.restarts_per_host
            starts_s = _starts_s(cluster, ready_s, _boot_ends_s(of_cluster), slots)
        for vm, own in of_cluster.items():
            queue_s = starts_s[vm] - ready_s[vm] if vm in starts_s else 0.0
            completed += (_with_turn(wait, starts_s.get(vm), queue_s) for wait in own)
    return completed


def _leads_to_queue(wait: Wait) -> bool:
    return any(it.cause is Cause.QUEUE for it in wait.expected())


def _queued_s(wait: Wait) -> float:
    """Return the instant from which only other restarts keep the VM of ``wait`` waiting."""
    return wait.end_before(Cause.QUEUE)


def _boot_ends_s(waits: Mapping[Vm, Sequence[Wait]]) -> dict[Vm, float]:
    """Return the VMs that HA has started, and that still hold a boot slot."""
    restarted = ((vm, wait) for vm, own in waits.items() if vm.failing_over for wait in own)
    return {vm: wait.due_s for vm, wait in restarted if wait.cause is Cause.GUEST_BOOT}


def _starts_s(
    cluster: ClusterSpec, ready_s: Mapping[Vm, float], booting: Mapping[Vm, float], slots: int
) -> dict[Vm, float]:
    """Estimate when each VM with a timer starts, if ``cluster`` boots VMs in so many ``slots``."""

    def order(vm: Vm) -> tuple[float, ...]:
        first = (_rank(vm),) if cluster.restart_in_steps else ()
        return *first, ready_s[vm], _rank(vm), vm.number

    free_s = sorted(booting.values())
    booted_s: dict[int, float] = {}  # the last end of a boot, by rank
    for vm, ends_s in booting.items():
        booted_s[_rank(vm)] = max(ends_s, booted_s.get(_rank(vm), ends_s))
    starts_s = {}
    for vm in sorted(ready_s, key=order):
        at_s = ready_s[vm]
        if cluster.restart_in_steps and not vm.started_by_hand:
            earlier_s = (ends_s for other, ends_s in booted_s.items() if other < _rank(vm))
            at_s = min(max([at_s, *earlier_s]), at_s + STEP_TIMEOUT_S)
        if at_s < math.inf:
            if len(free_s) >= slots:
                at_s = max(at_s, heapq.heappop(free_s))
            starts_s[vm] = at_s
            heapq.heappush(free_s, at_s + vm.spec.limited_boot_s)
        booted_s[_rank(vm)] = max(at_s + vm.spec.limited_boot_s, booted_s.get(_rank(vm), 0.0))
    return starts_s


def _with_turn(wait: Wait, starts_s: float | None, queue_s: float) -> Wait:
    if wait.cause is Cause.QUEUE and starts_s is not None:
        return replace(wait, due_s=starts_s)
    steps = (replace(it, lasts_s=queue_s) if it.cause is Cause.QUEUE else it for it in wait.then)
    return replace(wait, then=tuple(steps))


def _rank(vm: Vm) -> int:
    return rank(vm.spec.restart_priority)
