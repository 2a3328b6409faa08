"""Phrases and figures about losses, the same on terminals and pages."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence

from fusion.base.names import format_names
from fusion.base.reasons import Reason
from fusion.health.vm_fates.words import format_staying_down
from fusion.policy.availability.overfilled_hosts import overfilling
from fusion.studies.loss_results import DRS_MAY_HELP, ClusterLoss, ClusterLosses, Loss

#: Columns of harms, each with its amount.
_HARMS: Mapping[str, Callable[[ClusterLoss], int]] = {
    "No host": lambda effect: effect.no_host,
    "No disks": lambda effect: effect.no_disks,
    "Overfilled": lambda effect: len(effect.overfilled),
    "No HA": lambda effect: effect.by_hand,
}


def worst_of(losses: Sequence[Loss]) -> Loss:
    return max(losses, key=lambda loss: loss.harm)


def outcome(losses: Sequence[Loss]) -> str:
    """Return how many of several ``losses`` leave VMs down, and how many do other harm."""
    fatal = sum(bool(loss.staying_down) for loss in losses)
    lead = f"{fatal:,} would leave VMs down" if fatal else "all VMs can restart on another host"
    return "; ".join((lead, *other_harms(losses)))


def other_harms(losses: Sequence[Loss]) -> Iterator[str]:
    """Yield a clause on each harm of ``losses`` that stops no VM."""
    counts = {
        "hosts are overfilled": sum(bool(loss.overfilled) for loss in losses),
        "CPU demand exceeds capacity": sum(loss.cpu_short > 0 for loss in losses),
        "a pool cannot rebuild": sum(loss.leaves_pool_degraded for loss in losses),
    }
    for harm, count in counts.items():
        if count:
            yield f"{harm} in {count:,} of these cases" if len(losses) > 1 else harm


def fate_of_vms(loss: Loss) -> str:
    """Return which VMs a loss would leave down and why, and how many others return."""
    if not loss.vms:
        return "no VMs are running there"
    returning = loss.vms - len(loss.staying_down)
    without = f", {loss.without_standby:,} without a standby" if loss.without_standby else ""
    if not loss.staying_down:
        moved = "its VM recovers" if returning == 1 else f"its {returning:,} VMs recover"
        return f"{moved} elsewhere{without}"
    moved = "1 other recovers" if returning == 1 else f"{returning:,} others recover"
    others = f"; {moved} elsewhere{without}" if returning else ""
    return f"{format_staying_down(loss.staying_down)}{others}"


def figures(rows: Sequence[Collection[ClusterLoss]]) -> dict[str, list[str]]:
    """Return columns by their titles, each with the highest figure among the effects of a row."""

    def counts(amount: Callable[[ClusterLoss], int]) -> list[str]:
        highest = (max(map(amount, row)) for row in rows)
        return [f"{count:,}" if count else "-" for count in highest]

    def loads(load: Callable[[ClusterLoss], float]) -> list[str]:
        of_rows = ([load(effect) for effect in row if effect.busiest] for row in rows)
        return [f"{100 * max(shares):.0f} %" if shares else "-" for shares in of_rows]

    effects = [effect for row in rows for effect in row]
    done = {title: amount for title, amount in _HARMS.items() if any(map(amount, effects))}
    return {
        "VMs": counts(lambda effect: effect.vms),
        **{title: counts(amount) for title, amount in done.items()},
        "Memory": loads(lambda effect: effect.memory_load),
        "CPU peak": loads(lambda effect: effect.cpu_load),
    }


def worst_case(cluster: ClusterLosses) -> str:
    """Return the main harm of the worst loss with its reason; empty if the table says it all."""
    _, effect = cluster.worst
    if effect.left_out and not effect.busiest:
        return "no hosts are left"
    parts = []
    if effect.left_out:
        commonest = effect.left_out[0]
        why = commonest.why.brief if isinstance(commonest.why, Reason) else ""
        parts.append(f"{format_names(commonest.vms, 1)} cannot run: {why or commonest.why}")
        if any(each.why == DRS_MAY_HELP for each in effect.stay_down):
            parts.append("DRS may free up capacity")
    elif effect.stay_down:
        reasons = {vm: each.why for each in effect.stay_down for vm in each.vms}
        parts.append(format_staying_down(reasons))
    if effect.overfilled:
        parts.append(overfilling(effect.overfilled))
    if cluster.degraded_pools:
        parts.append(f"pool {format_names(sorted(cluster.degraded_pools), 2)} cannot rebuild")
    if effect.cpu_short and not (effect.left_out or effect.overfilled):
        parts.append(shortage(effect.cpu_short))
    return "; ".join(parts)


def shortage(share: float) -> str:
    return f"CPU demand exceeds capacity {100 * share:.0f} % of the time" if share else ""
