"""Planner of a cluster: migrations, and hosts to switch on or off, each with its reason.

In this order: violated rules, overloaded hosts, hosts to switch on, balance, hosts to switch off.
While VMs wait for room after a failure, only room is made for them.
"""

from __future__ import annotations

from collections.abc import Mapping

import numpy as np

from fusion.arrays import places
from fusion.errors import InvalidInput
from fusion.policy.balancing.account import described
from fusion.policy.balancing.agents import PlanningAgent
from fusion.policy.balancing.balance import TOLERANCES, balance, distances
from fusion.policy.balancing.choice import Choice
from fusion.policy.balancing.custom import CustomPolicy
from fusion.policy.balancing.disk_hosts import why_on
from fusion.policy.balancing.draft import Draft
from fusion.policy.balancing.packaged import Policies, chosen
from fusion.policy.balancing.policies import PolicyFailed
from fusion.policy.balancing.power import switch_off, switch_on
from fusion.policy.balancing.relief import relieve
from fusion.policy.balancing.repair import repair
from fusion.policy.balancing.room import make_room_for_waiting
from fusion.policy.balancing.state import ClusterState, Plan, Reason
from fusion.policy.balancing.switched_off import drs_off_phrase, is_drs_off
from fusion.policy.balancing.wake import wake_for_rules, wake_for_votes
from fusion.settings.balancing import Automation

#: VMs that a plan names at most, each with the reason for which it cannot migrate.
_NAMED = 3

#: Texts about hosts that are switched, by the reasons for it.
_SWITCHED = {
    (Reason.RULE,): "to power on to fix rule violations",
    (Reason.QUORUM,): "to power on for quorum",
    (Reason.ROOM, Reason.DEMAND): "to power on",
    (Reason.UNDERLOAD,): "to power off",
    (Reason.AGENT,): "to power on or off, chosen by the trained agent",
}


def plan(
    state: ClusterState,
    custom: Mapping[str, CustomPolicy] | None = None,
    agent: PlanningAgent | None = None,
) -> Plan:
    """Return the recommendations for the cluster in ``state``.

    Its settings name packaged policies, or ``custom`` ones by their references. If a policy fails,
    the plan is empty and gives the reason.

    An ``agent`` plans unless VMs wait for room or moves for violated rules are due. If it fails,
    the plan is made without it, and gives the reason.
    """
    balances = not is_drs_off(state.balancing.automation, state.level)
    powers = state.power.automation is not Automation.OFF and state.power_level > 0
    if not (balances or powers or state.waiting):
        return Plan(why=f"DRS is {_drs_off_phrase(state)}")
    draft, failure, nothing = Draft(state), "", ""
    try:
        policies = chosen(state.balancing, custom or {})
        choice = Choice(draft, policies)
        if state.waiting:
            make_room_for_waiting(draft, choice)
        else:
            _satisfy_rules(draft, choice, policies, balances, powers)
            if agent is None or draft.moves or draft.switches:
                _plan(draft, choice, policies, balances, powers)
            else:
                failure = _plan_with(
                    agent, draft, choice, policies, balances=balances, powers=powers
                )
                nothing = "" if failure else f"{agent.title} chose not to move anything"
        if powers and state.missing_votes:
            wake_for_votes(draft)
    except (InvalidInput, PolicyFailed) as problem:
        return Plan(why=str(problem), failed=True)
    changes = draft.moves or draft.switches
    why = nothing if nothing and not changes else _why(draft, balances)
    if powers and state.hosts.disks:
        why += _on_disks(state)
    return Plan(
        moves=described(draft),
        switches=tuple(draft.switches),
        why=f"{failure}; planned without it: {why}" if failure else why,
        blocking=tuple(draft.blocking.items()),
        failure=failure,
    )


def _drs_off_phrase(state: ClusterState) -> str:
    settings = state.balancing
    return drs_off_phrase(state.name, settings.automation, settings.levels, state.level)


def _plan_with(
    agent: PlanningAgent,
    draft: Draft,
    choice: Choice,
    policies: Policies,
    *,
    balances: bool,
    powers: bool,
) -> str:
    """Add the choices of ``agent`` to ``draft``, or plan without it; return why it failed."""
    if agent.planner.only_switches:
        _plan(draft, choice, policies, balances, powers=False)
        if not powers:
            return ""
        balances = False
    try:
        agent.extend(draft, powers=powers)
    except PolicyFailed as failure:
        _plan(draft, choice, policies, balances, powers)
        return str(failure)
    return ""


def _satisfy_rules(
    draft: Draft, choice: Choice, policies: Policies, balances: bool, powers: bool
) -> None:
    if balances:
        repair(draft, choice)
    if balances or draft.state.enforced:
        wake_for_rules(draft, policies, powers=powers)


def _plan(draft: Draft, choice: Choice, policies: Policies, balances: bool, powers: bool) -> None:
    state = draft.state
    tolerance = TOLERANCES.get(state.level) if balances and not state.packs else None
    evens_out = tolerance is not None and policies.searches
    relieves = powers or (balances and state.level in TOLERANCES)
    if relieves and not evens_out:
        relieve(draft, choice, choice.limits, Reason.OVERLOAD)
    if powers:
        switch_off(draft, choice)
        if not all(switch.on for switch in draft.switches):  # balance follows when they are empty
            return
    if tolerance is not None and evens_out:
        balance(draft, tolerance, choice.limits)
        relieve(draft, choice, choice.limits, Reason.OVERLOAD)
    elif tolerance is not None:
        mean = float(draft.cpu[draft.open].mean()) if draft.open.any() else 0.0
        relieve(draft, choice, np.minimum(choice.limits, mean + tolerance), Reason.BALANCE)
    if powers:
        switch_on(draft, choice)


def _why(draft: Draft, balances: bool) -> str:
    """Return a sentence that explains the plan."""
    state = draft.state
    if state.waiting:
        if draft.lacking:
            return (
                f"no move would make room for a VM of {draft.lacking} that is waiting for failover"
            )
        count = len(state.waiting)
        made = "making room for" if draft.moves or draft.switches else "there is room for"
        return f"{made} {count} {'VM' if count == 1 else 'VMs'} waiting for failover"
    counted = {
        Reason.RULE: "to fix rule violations",
        Reason.OVERLOAD: "off overloaded hosts",
        Reason.BALANCE: "to balance the load",
        Reason.UNDERLOAD: "off unneeded hosts",
        Reason.AGENT: "chosen by the trained agent",
    }
    parts = []
    for reason, text in counted.items():
        count = sum(move.reason is reason for move in draft.moves)
        if count:
            parts.append(f"{count} {'move' if count == 1 else 'moves'} {text}")
    for reasons, text in _SWITCHED.items():
        count = sum(switch.reason in reasons for switch in draft.switches)
        if count:
            parts.append(f"{count} {'host' if count == 1 else 'hosts'} {text}")
    return ", ".join(parts) if parts else _why_nothing(draft, balances)


def _on_disks(state: ClusterState) -> str:
    """Return a clause on the hosts that are on, and that no plan switches off."""
    hosts = state.hosts
    names = [hosts.names[row] for row in places(hosts.on & hosts.stays_on).tolist()]
    return f"; {why_on({name: hosts.disks[name] for name in names})}" if names else ""


def _why_nothing(draft: Draft, balances: bool) -> str:
    state = draft.state
    hosts = np.flatnonzero(draft.open)
    if draft.blocking:
        return "no move would help: " + next(iter(draft.blocking.values()))
    if not balances:
        return f"power management has nothing to do, and DRS is {_drs_off_phrase(state)}"
    if state.level not in TOLERANCES:
        return "no rule is violated"
    if len(hosts) < 2:
        return "fewer than two hosts are accepting VMs"
    if state.packs:
        return "no rule is violated, and no host is overloaded"
    distance = distances(draft)
    farthest = int(hosts[distance[hosts].argmax()])
    points, tolerance = distance[farthest] * 100, TOLERANCES[state.level] * 100
    if points <= tolerance + 1e-6:
        return f"every host's load is within {tolerance:.0f} points of the mean"
    name = state.hosts.names[farthest]
    return (
        f"no move would help: {name}'s load is {points:.0f} points from the mean, but "
        f"{_obstacle(draft, farthest)}"
    )


def _obstacle(draft: Draft, farthest: int) -> str:
    """Return why VMs stay although the load of the host ``farthest`` is too far from the mean."""
    state, load = draft.state, draft.cpu
    mean = float(load[draft.open].mean())
    loaded = load > mean  # VMs would have to leave these
    if load[farthest] > mean:
        loaded = np.arange(len(load)) == farthest
    there = places(loaded[draft.host] & (state.vms.demand_mhz > 0)).tolist()
    kept = [row for row in there if state.vms.kept and state.vms.kept[row]]
    gainless = (
        "VMs would lose more CPU time by migrating than they would gain, or don't fit on any "
        "other host"
    )
    if not kept:
        return gainless
    clauses = [f"VM {state.vms.names[row]} {state.vms.kept[row]}" for row in kept[:_NAMED]]
    more = f", nor can {len(kept) - _NAMED} more" if len(kept) > _NAMED else ""
    why = f"{', '.join(clauses)}, and can't migrate{more}"
    return why if len(kept) == len(there) else f"{why}; other {gainless}"
