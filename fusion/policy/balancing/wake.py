"""Hosts that are off although a "must" rule or the quorum needs them."""

from __future__ import annotations

from dataclasses import replace

import numpy as np

from fusion.arrays import Bools, Floats
from fusion.policy.balancing.choice import Choice
from fusion.policy.balancing.draft import Draft
from fusion.policy.balancing.headroom import DEMAND
from fusion.policy.balancing.packaged import Policies
from fusion.policy.balancing.repair import breaks_must_rule, repair
from fusion.policy.balancing.state import Reason, Switch
from fusion.policy.rules import demand


def wake_for_rules(draft: Draft, policies: Policies, *, powers: bool) -> None:
    """Add the hosts on standby to ``draft`` without which VMs go on to break "must" rules.

    These hosts, and those in use that such VMs can have, are needed. Without ``powers``, the reason
    why a rule is broken says which host has to be switched on.
    """
    if not breaks_must_rule(draft):
        return
    state, hosts = draft.state, draft.state.hosts
    trial = Draft(replace(state, vms=replace(state.vms, movable=state.vms.repairable)))
    trial.asleep = tuple(
        _soonest(group, hosts.boot_s) for group in (hosts.booting, hosts.standby, hosts.off)
    )
    repair(trial, Choice(trial, policies))
    draft.needed[[move.target for move in trial.moves if move.reason is Reason.RULE]] = True
    for name, why in trial.blocking.items():
        draft.blocking.setdefault(name, why)
    demand_mhz = float(draft.held[DEMAND].sum())
    capacity_mhz = float(hosts.cpu_mhz[draft.open | hosts.booting].sum())
    for host, (rule, vm) in trial.woken.items():
        written = trial.tenancy.rules[rule]
        switched = powers and bool(hosts.standby[host])
        why = _why_off(draft, host, state.vms.names[vm], switched=switched)
        draft.blocking[written.name] = f"{demand(written)}, and {why}"
        if switched:
            before = demand_mhz / max(capacity_mhz, 1.0)
            capacity_mhz += float(hosts.cpu_mhz[host])
            loads = before, demand_mhz / max(capacity_mhz, 1.0)
            draft.switches.append(Switch(host, True, Reason.RULE, loads, rule=written.name))


def wake_for_votes(draft: Draft) -> None:
    """Add hosts on standby to ``draft`` in place of votes that the cluster has lost."""
    hosts, coming = draft.state.hosts, draft.state.hosts.booting.copy()
    coming[[switch.host for switch in draft.switches if switch.on]] = True
    missing = max(draft.state.missing_votes - int(coming.sum()), 0)
    demand_mhz = float(draft.held[DEMAND].sum())
    capacity_mhz = float(hosts.cpu_mhz[draft.open | coming].sum())
    for host in _soonest(hosts.standby & ~coming, hosts.boot_s)[:missing]:
        before = demand_mhz / max(capacity_mhz, 1.0)
        capacity_mhz += float(hosts.cpu_mhz[host])
        loads = before, demand_mhz / max(capacity_mhz, 1.0)
        draft.switches.append(Switch(host, True, Reason.QUORUM, loads))


def _soonest(hosts: Bools, boot_s: Floats) -> tuple[int, ...]:
    """Return the places of ``hosts``, those that boot soonest first."""
    rows = np.flatnonzero(hosts)
    return tuple(rows[np.argsort(boot_s[rows], kind="stable")].tolist())


def _why_off(draft: Draft, host: int, vm: str, *, switched: bool) -> str:
    """Return a clause about a host that is off, and that ``vm`` needs."""
    hosts = draft.state.hosts
    name = hosts.names[host]
    if hosts.booting[host]:
        return f"{vm} is waiting for host {name} to boot"
    if switched:
        return f"{vm} is waiting for host {name} to be powered on"
    if hosts.standby[host]:
        return f"{vm} needs host {name}, which is on standby, but power management is off"
    return f"{vm} needs host {name}, which an operator has powered off"
