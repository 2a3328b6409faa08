"""Reasons for the moves and switches of a plan, as sentences for operators."""

from __future__ import annotations

from fusion.arrays import Floats
from fusion.policy.balancing.state import ClusterState, Move, Plan, Reason, Switch
from fusion.settings.balancing import Criterion


def why_moved(state: ClusterState, plan: Plan, move: Move, cpu: Floats) -> str:
    """Return the reason for ``move``; ``cpu`` ``[H]`` are the loads of hosts before the plan."""
    source, there = state.hosts.names[move.source], state.hosts.names[move.destination]
    partner = _partner(plan, move)
    match move.reason:
        case Reason.RULE:
            cause = f"rule {move.rule} requires it"
        case Reason.ROOM:
            cause = f"VMs waiting for failover need room on {source}"
        case Reason.OVERLOAD:
            load = float(cpu[move.source])
            if state.balancing.criterion is Criterion.CPU:  # earlier moves may have brought VMs
                load = max(load, move.source_loads[0])
            cause = f"{source} is overloaded at {_percent(load)}"
        case Reason.UNDERLOAD:
            cause = f"{source} is not needed"
        case Reason.AGENT:
            cause = "the trained agent chose it"
        case _ if partner is not None:
            cause = f"swapped with VM {state.vms.names[partner.vm]}, which has higher demand"
        case _:
            load, load_there = move.source_loads[0], move.destination_loads[0]
            cause = f"{source} is at {_percent(load)}, {there} at {_percent(load_there)}"
    return f"VM {state.vms.names[move.vm]} from {source} to {there}: {cause}"


def why_switched(state: ClusterState, switch: Switch) -> str:
    """Return the reason for ``switch``."""
    host, (before, after) = state.hosts.names[switch.host], map(_percent, switch.loads)
    if switch.rule:
        return f"power on host {host}: rule {switch.rule} requires it"
    if switch.reason is Reason.ROOM:
        return f"power on host {host}: VMs waiting for failover need its memory"
    if switch.reason is Reason.QUORUM:
        return f"power on host {host}: the quorum needs its vote to survive a failure"
    if switch.reason is Reason.AGENT:
        way = "on" if switch.on else "off"
        return (
            f"power {way} host {host}: the trained agent chose it (load goes from {before} to "
            f"{after})"
        )
    if switch.on and not state.hosts.open.any():
        return f"power on host {host}: no host is accepting VMs (expected load with it: {after})"
    if switch.on:
        return f"power on host {host}: the expected load is {before} without it and {after} with it"
    return f"power off host {host}: the load on the other hosts rises from {before} to {after}"


def _partner(plan: Plan, move: Move) -> Move | None:
    """Return the move for which a VM goes to a host that is more loaded than its own, if any."""
    if move.destination_loads[0] < move.source_loads[0]:
        return None
    ways = move.destination, move.source
    return next((each for each in plan.moves if (each.source, each.destination) == ways), None)


def _percent(share: float) -> str:
    return f"{100.0 * share:.0f} %"
