"""Data loss in the worst phase of a periodic copy, which is just before the next one is due.

Copies count from the launch, and an experiment begins soon after that. So the measured loss of an
early fault is nearly the best case, with every seed.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from fnmatch import fnmatchcase
from typing import NamedTuple

from fusion.availability.assumed_values import assumed_values
from fusion.availability.services.clients import own_clients
from fusion.chaos.experiment.evidence import ClientResult, CopyRestart, Finding, ObservedFault, Run
from fusion.chaos.experiment.formatting import format_seconds
from fusion.chaos.experiment.line_loads import RPO, stops_site_copies
from fusion.chaos.experiment.missing_requests import OF_LEDGERS
from fusion.chaos.experiment.spec import Condition
from fusion.chaos.faults.kinds import FaultKind, PartyRole, spec_of
from fusion.health.accounts.words import format_span
from fusion.policy.site_groups import SHORTEST_S
from fusion.spec import Datacenter
from fusion.storage.local_copies import LEAST_INTERVAL_S, Replicas


class WorstPhase(NamedTuple):
    """Loss in the unit of a figure, and the restart that contributes most to it."""

    loss: float
    restart: CopyRestart
    #: False if no client writes to that VM. It has lost data, but ``loss`` is only the least.
    is_counted: bool = True

    @property
    def reason(self) -> str:
        restart = self.restart
        if restart.age_s is not None and round(restart.age_s) > restart.every_s:
            return f"{restart.vm}'s copy was overdue"
        return f"{restart.vm} is copied every {format_seconds(restart.every_s)}"


def _worst_phase(condition: Condition, run: Run) -> WorstPhase | None:
    """Return the possible loss under an upper limit; None if no VM restarted from a copy."""
    restarts = _limited_restarts(condition, run)
    if not restarts:
        return None
    asked = {client.vm for client in _counted_clients(condition, run)}
    slowest = max(restarts, key=lambda restart: _lost_s(restart, has_client=restart.vm in asked))
    if condition.figure == RPO:
        return WorstPhase(_lost_s(slowest, has_client=slowest.vm in asked), slowest)
    entries = _lost_entries(condition, restarts, run)
    if not entries and slowest.vm not in asked:
        return WorstPhase(1.0, slowest, is_counted=False)
    return WorstPhase(entries, slowest)


def worse_phase(finding: Finding, run: Run) -> WorstPhase | None:
    """Return the worst phase behind ``finding`` if it loses more than was measured."""
    worst = _worst_phase(finding.condition, run)
    return worst if worst is not None and worst.loss > (finding.value or 0.0) else None


def more_frequent_copies(failed: Finding, run: Run) -> str:
    """Return advice if a limit on ``rpo_s`` is shorter than an interval that could keep it."""
    condition = failed.condition
    restarts = _limited_restarts(condition, run) if condition.figure == RPO else []
    restart = max(restarts, key=lambda each: each.every_s, default=None)
    if restart is None or restart.every_s <= condition.bound:
        return ""
    least_s = SHORTEST_S if restart.is_at_other_site else LEAST_INTERVAL_S
    if condition.bound < least_s:
        return "use synchronous storage, such as a pool or a mirrored array; copies always lag"
    return f"copy {restart.vm} at least every {format_seconds(condition.bound)} ({restart.key})"


def held_up_copies(condition: Condition, run: Run) -> Iterator[str]:
    """Yield a clause if faults kept a copy from being renewed for long enough to break a limit."""
    if condition.figure != RPO:
        return
    held = [(_held_up_s(it, run.faults), it) for it in _limited_restarts(condition, run)]
    if not held:
        return
    held_s, restart = max(held, key=lambda each: each[0] + each[1].every_s)
    worst_s = restart.every_s + held_s
    if held_s >= 1.0 and worst_s > condition.bound:
        yield (
            f"{restart.vm}'s copy was recent when a fault stopped replication for "
            f"{format_span(held_s)}; up to {format_span(worst_s)} can be lost ({restart.key})"
        )


def return_before_data_loss(condition: Condition, run: Run, site: Datacenter) -> str:
    """Return a clause if a VM lost nothing only since its host booted in the assumed time."""
    if condition.figure not in OF_LEDGERS or not condition.is_upper_limit:
        return ""
    boots_s, replicas = assumed_values(site, "hosts.boot"), Replicas(site)
    from_copies = {restart.vm for restart in run.copy_restarts}
    every_s = {vm.spec.name: replicas.interval_s(vm.spec) for vm in site.vms} if replicas else {}
    for failover in run.recoveries:
        vm, host = failover.vm, failover.from_host
        could_fail = every_s.get(vm, 0.0) > (condition.bound if condition.figure == RPO else 0.0)
        has_stayed = failover.to_host == host and vm not in from_copies
        is_asked = fnmatchcase(vm, condition.pattern or "*")
        if could_fail and has_stayed and is_asked and host in boots_s:
            boot = format_span(boots_s[host])
            return f"hosts.boot {boot}; if {host} booted slower, {vm} would restart from its copy"
    return ""


def copy_age(restarts: Sequence[CopyRestart]) -> str:
    """Return a clause on the copy that can be the oldest; empty without ``restarts``."""
    if not restarts:
        return ""
    restart = max(restarts, key=lambda it: (max(it.every_s, it.age_s or 0.0), it.age_s or 0.0))
    interval = format_seconds(restart.every_s)
    if restart.age_s is None:
        clause = f"can be up to {interval} old"
    elif (age_s := round(restart.age_s)) <= restart.every_s:
        clause = f"was {format_seconds(age_s)} old; the worst case is {interval}"
    else:
        clause = f"was {format_seconds(age_s)} old; one is due every {interval}"
        clause += "" if restart.is_at_other_site else ", but needs both hosts and free space"
    return f"{restart.vm}'s copy {clause} ({restart.key})"


def _limited_restarts(condition: Condition, run: Run) -> list[CopyRestart]:
    if condition.figure not in OF_LEDGERS or not condition.is_upper_limit:
        return []
    return [each for each in run.copy_restarts if fnmatchcase(each.vm, condition.pattern or "*")]


def _counted_clients(condition: Condition, run: Run) -> Sequence[ClientResult]:
    return own_clients([it for it in run.clients if fnmatchcase(it.vm, condition.pattern or "*")])


def _lost_s(restart: CopyRestart, *, has_client: bool) -> float:
    """Return the interval. The age of an overdue copy counts where no client measures the loss."""
    return restart.every_s if has_client else max(restart.every_s, round(restart.age_s or 0.0))


def _lost_entries(condition: Condition, restarts: Sequence[CopyRestart], run: Run) -> float:
    """Return the entries that clients write in one interval, with the losses of other VMs."""
    every_s = {restart.vm: restart.every_s for restart in restarts}
    only_durable = condition.figure == "lost_durable_entries"
    total = 0
    for client in _counted_clients(condition, run):
        if client.acknowledged and (client.durable or not only_durable):
            measured = client.lost_durable if only_durable else client.lost
            is_copied = client.vm in every_s and client.every_s > 0
            possible = math.floor(every_s[client.vm] / client.every_s) if is_copied else 0
            total += max(measured or 0, possible)
    return total


def _held_up_s(restart: CopyRestart, faults: Sequence[ObservedFault]) -> float:
    """Return for how long a VM went on writing while a fault could stop its copies."""
    stops = stops_site_copies if restart.is_at_other_site else _stops_local_copies
    copied_s = restart.ended_s - (restart.age_s or 0.0)
    began_s = (
        fault.began_s
        for fault in faults
        if copied_s <= fault.began_s <= restart.ended_s <= fault.ended_s and stops(fault)
    )
    return restart.ended_s - min(began_s, default=restart.ended_s)


def _stops_local_copies(fault: ObservedFault) -> bool:
    spec = spec_of(fault.kind)
    cuts_management = fault.kind == FaultKind.PARTITION and "management" in fault.planes
    return cuts_management or (
        spec.stops_target and spec.targets_only(PartyRole.HOST, PartyRole.VRM)
    )
