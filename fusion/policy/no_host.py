"""Reason for which no host can take a VM."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from fusion.arrays import some
from fusion.base.reasons import LackOfRoom, ObstacleKind, Reason, blocked_by
from fusion.hosts.states import UNSETTLED, HostState
from fusion.policy.amounts import AMOUNTS
from fusion.policy.rules import sentence
from fusion.policy.snapshot import (
    HOST_STATES,
    NORMAL,
    HostsSnapshot,
    Mask,
    PlacementRequest,
    possible,
)


def why_none(request: PlacementRequest, hosts: HostsSnapshot) -> str:
    """Return a sentence with the number of hosts that each filter excluded."""
    left = hosts.of_cluster(request.cluster)
    if not some(left):
        return blocked_by(ObstacleKind.NO_HOST, f"cluster {request.cluster} has no hosts")
    reasons = []
    constraints = []
    obstacle = ObstacleKind.NO_HOST
    if request.allowed is not None:
        others = int((left & ~request.allowed).sum())
        if others:
            reasons.append(f"{others} can't run it ({request.bound})")
            constraints.append(request.bound)
            obstacle = ObstacleKind.SETTING
        left = left & request.allowed
    if hosts.tenancy is not None:
        for rule in request.rules:
            forbidden = left & hosts.tenancy.forbidden((rule,), request.host_row)
            if some(forbidden):
                named = sentence(hosts.tenancy.rules[rule])
                reasons.append(f"{int(forbidden.sum())} can't run it ({named})")
                constraints.append(named)
                obstacle = ObstacleKind.RULE
                left = left & ~forbidden
    in_use = left & hosts.in_use
    count = np.bincount(hosts.state[left], minlength=len(HOST_STATES)).tolist()
    for state, away in zip(HOST_STATES, count, strict=True):
        if away and state is not HostState.NORMAL:
            where = "in maintenance" if state is HostState.MAINTENANCE else state
            reasons.append(f"{away} {'is' if away == 1 else 'are'} {where}")
    back = count[NORMAL] - int(in_use.sum())
    if back:
        reasons.append(f"{back} {'is' if back == 1 else 'are'} held in reserve")
    shortages = list(_shortages(request, hosts, in_use))
    reasons += (_lacking(*each) for each in shortages)
    text = f"no suitable host in cluster {request.cluster}: {', '.join(reversed(reasons))}"
    if not shortages or some(possible(request, hosts)):
        may_get_host = any(count[HOST_STATES.index(state)] for state in UNSETTLED)
        reason = Reason(text) if may_get_host else blocked_by(obstacle, text)
        reason.brief = "; ".join(constraints) or ", ".join(reversed(reasons))
    else:
        lacking = {what for _, what, _ in shortages}
        settings = (amount.setting(request) for amount in AMOUNTS if amount.name in lacking)
        reason = LackOfRoom(text + "".join(settings))
        reason.brief = "; ".join(f"{what}: {compared}" for _, what, compared in shortages)
    return reason


def _shortages(
    request: PlacementRequest, hosts: HostsSnapshot, left: Mask
) -> Iterator[tuple[Mask, str, str]]:
    """Yield hosts, what they lack, and its figures. Those ``left`` meet all other conditions."""
    short = left & (hosts.cores < request.vcpus)
    if some(short):
        most = int(hosts.cores[short].max())
        yield short, "CPUs", f"at most {most}, {request.vcpus} needed"
    left = left & ~short
    for amount in AMOUNTS:
        need, there = amount.need(request), amount.left(hosts)
        if not need or there is None:
            continue
        short = left & (there < need - amount.rounding)
        if some(short):
            clause = amount.compared(amount.of_many, there[short].max(), need)
            yield short, amount.name, clause
        left = left & ~short


def _lacking(hosts: Mask, what: str, compared: str) -> str:
    count = int(hosts.sum())
    return f"{count} {'lacks' if count == 1 else 'lack'} {what} ({compared})"
