"""The time for which each restart will wait for the restarts of other VMs."""

from __future__ import annotations

import heapq
import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from itertools import islice

from cluster.roles.vrm.availability.restart_steps import RestartSteps
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.waits.host_waits import Candidates, HostWaits
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait
from fusion.policy.availability.restart_plan import PRIORITY_TIMEOUT_S
from fusion.policy.availability.restarts import rank


def with_turns(
    waits: Mapping[Vm, Sequence[Wait]], core: Core, hosts: HostWaits, priorities: RestartSteps
) -> list[Wait]:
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
            if any(wait.leads_to(WaitCause.QUEUE) for wait in own)
            and not any(wait.needs_operator for wait in own)
        }
        starts_s = {}
        if ready_s:
            turns = _Turns(core, name, hosts.of_cluster(name), priorities)
            starts_s = turns.starts_s(ready_s, _boot_ends_s(of_cluster))
        for vm, own in of_cluster.items():
            queue_s = starts_s[vm] - ready_s[vm] if vm in starts_s else 0.0
            completed += (_with_turn(wait, starts_s.get(vm), queue_s) for wait in own)
    return completed


@dataclass(eq=False)
class _Turns:
    """Estimates the order in which the boot slots of one cluster are taken."""

    core: Core
    cluster: str
    hosts: Candidates
    priorities: RestartSteps

    def starts_s(self, ready_s: Mapping[Vm, float], booting: Mapping[Vm, float]) -> dict[Vm, float]:
        """Return the start of each VM that has a timer. ``booting`` has the ends of boots."""
        free_s = self._free_slots_s([*booting.values()], len(ready_s))
        if not self.core.inventory.cluster(self.cluster).restart_in_steps:
            starts_s = self._take_slots(ready_s, free_s)
        else:
            starts_s, earlier_booted_s = {}, -math.inf
            for priority in sorted(set(map(_rank, (*ready_s, *booting)))):
                own = (vm for vm in ready_s if _rank(vm) == priority)
                turns_s = {vm: self._turn_s(vm, ready_s[vm], earlier_booted_s) for vm in own}
                starts_s |= self._take_slots(turns_s, free_s)
                booted_s = [starts_s[vm] + vm.spec.limited_boot_s for vm in turns_s]
                booted_s += (at_s for vm, at_s in booting.items() if _rank(vm) == priority)
                earlier_booted_s = max(earlier_booted_s, *booted_s)
        return {vm: at_s for vm, at_s in starts_s.items() if ready_s[vm] < math.inf}

    def _turn_s(self, vm: Vm, ready_s: float, earlier_booted_s: float) -> float:
        """Return when ``vm`` no longer waits for VMs of a higher priority."""
        if vm.started_by_hand:
            return ready_s
        if earlier_booted_s == math.inf and self.hosts.booting:
            return math.inf  # that host may end their wait, or the timeout may end this one
        timeout_s = min(self.priorities.latest_s(vm), ready_s + PRIORITY_TIMEOUT_S)
        return max(ready_s, min(earlier_booted_s, timeout_s))

    def _take_slots(self, ready_s: Mapping[Vm, float], free_s: list[float]) -> dict[Vm, float]:
        """Give each free slot to the VM of the highest priority that is ready by then."""
        starts_s = dict.fromkeys(ready_s, math.inf)
        timed = (vm for vm in ready_s if ready_s[vm] < math.inf)
        coming = sorted(timed, key=ready_s.__getitem__, reverse=True)
        queue: list[tuple[int, int, Vm]] = []
        while coming or queue:
            slot_s = heapq.heappop(free_s)
            if not queue:
                slot_s = max(slot_s, ready_s[coming[-1]])
            # VMs that become ready within one heartbeat get their hosts in the same round.
            while coming and ready_s[coming[-1]] <= slot_s + self.core.interval_s:
                vm = coming.pop()
                heapq.heappush(queue, (_rank(vm), vm.number, vm))
            *_, vm = heapq.heappop(queue)
            starts_s[vm] = max(slot_s, ready_s[vm])
            heapq.heappush(free_s, starts_s[vm] + vm.spec.limited_boot_s)
        return starts_s

    def _free_slots_s(self, boot_ends_s: list[float], needed: int) -> list[float]:
        """Return a heap of the instants at which slots are free, enough for ``needed`` starts."""
        hosts, per_host = self.hosts, self.core.inventory.cluster(self.cluster).restarts_per_host
        in_use = per_host * (len(hosts.usable) or not hosts.booting)
        idle_s = [-math.inf] * min(in_use - len(boot_ends_s), needed)
        coming_s = (boot.due_s for boot in hosts.booting for _ in range(per_host))
        return sorted([*idle_s, *boot_ends_s, *islice(coming_s, needed)])


def _queued_s(wait: Wait) -> float:
    """Return the instant from which only other restarts keep the VM of ``wait`` waiting."""
    return wait.end_before(WaitCause.QUEUE) if wait.has_timer else math.inf


def _boot_ends_s(waits: Mapping[Vm, Sequence[Wait]]) -> dict[Vm, float]:
    """Return the VMs that HA has started, and that still hold a boot slot."""
    restarted = ((vm, wait) for vm, own in waits.items() if vm.failing_over for wait in own)
    return {vm: wait.due_s for vm, wait in restarted if wait.cause is WaitCause.GUEST_BOOT}


def _with_turn(wait: Wait, starts_s: float | None, queue_s: float) -> Wait:
    if wait.cause is WaitCause.QUEUE and starts_s is not None:
        detail = wait.detail if starts_s < math.inf else "higher-priority VMs can't start yet"
        return replace(wait, due_s=starts_s, detail=detail)
    if not wait.leads_to(WaitCause.QUEUE):
        return wait
    steps = (
        replace(it, lasts_s=queue_s) if it.cause is WaitCause.QUEUE else it for it in wait.then
    )
    return wait.with_steps(tuple(steps))


def _rank(vm: Vm) -> int:
    return rank(vm.spec.restart_priority)
