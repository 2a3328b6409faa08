"""The table ``outages``: accounts, grouped by their fault, or else by their subject."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, field, replace

from cluster.telemetry.state_history.health.losses import host_periods, together_s
from cluster.telemetry.state_history.source import Row, Source, end_of, fault_of, written
from cluster.telemetry.state_history.states import DOWN
from fusion.chaos.faults.kinds import FaultKind
from fusion.health.accounts.causes import WaitCause
from fusion.health.faults import AFTER_INSTANT_S, AFTER_S, InjectedFault, likeliest_fault

#: Failures that begin within this time are one. Addresses of the page name them by their second.
_TOGETHER_S = 1.0

#: An injected fault, hosts that have failed without one, or the subject of a wait.
_Origin = InjectedFault | tuple[str, ...] | str


@dataclass(slots=True)
class _Failure:
    from_s: float
    to_s: float = -math.inf
    origins: dict[_Origin, None] = field(default_factory=dict)
    accounts: list[str] = field(default_factory=list)


def failure_rows(source: Source) -> dict[str, Row]:
    """Return the failures, each with the keys of its accounts."""
    accounts = source.table("accounts")
    lost_hosts = _lost_hosts(source)
    found: list[_Failure] = []
    latest: dict[_Origin, _Failure] = {}
    for key, account in sorted(accounts.items(), key=lambda item: item[1]["began"]):
        from_s = account["began"]
        to_s = end_of(account["ended"])
        if to_s <= source.first_s:
            continue
        origin = _origin(account, lost_hosts)
        failure = latest.get(origin)
        if failure is None or from_s > failure.to_s + AFTER_S:
            if not found or from_s > found[-1].from_s + _TOGETHER_S:
                found.append(_Failure(from_s))
            failure = latest[origin] = found[-1]
        failure.to_s = max(failure.to_s, to_s)
        failure.origins[origin] = None
        failure.accounts.append(key)
    return {f"{failure.from_s:.3f}": _row(failure) for failure in found}


def _lost_hosts(source: Source) -> list[InjectedFault]:
    """Return the failures of hosts that no fault explains, as after a process was killed."""
    faults = [fault_of(row) for row in source.table("faults").values()]
    found: list[InjectedFault] = []
    for loss in sorted(host_periods(source, DOWN), key=lambda loss: loss.from_s):
        from_s = source.sample_before_s(loss.from_s)
        fault = likeliest_fault(faults, {loss.name}, loss.from_s, loss.from_s)
        if fault and (loss.name in fault.targets or from_s - fault.from_s <= AFTER_S):
            continue
        if found and from_s - found[-1].from_s <= together_s(source):
            found[-1] = replace(found[-1], targets=(*found[-1].targets, loss.name))
        else:
            found.append(InjectedFault(FaultKind.HOST_CRASH, (loss.name,), from_s, loss.from_s))
    return found


def _origin(account: Row, lost_hosts: Sequence[InjectedFault]) -> _Origin:
    subject: str = account["subject"]
    if account["phases"][0]["cause"] == WaitCause.ORDER:
        return subject
    from_s = account["began"]
    labels = [fault_of(account["fault"])] if account["fault"] else []
    # A pool stalls some time after it has lost a host.
    losses = [replace(loss, to_s=loss.to_s + AFTER_INSTANT_S) for loss in lost_hosts]
    names = {account["name"], subject}
    likeliest = likeliest_fault([*labels, *losses], names, from_s, end_of(account["ended"]))
    if likeliest is not None and likeliest not in labels:
        return likeliest.targets
    return labels[0] if labels else subject


def _row(failure: _Failure) -> Row:
    faults = [each for each in failure.origins if isinstance(each, InjectedFault)]
    return {
        "began": written(failure.from_s),
        "ended": written(failure.to_s),
        "faults": [{"kind": fault.kind, "targets": list(fault.targets)} for fault in faults],
        "hosts": [host for each in failure.origins if isinstance(each, tuple) for host in each],
        "accounts": failure.accounts,
    }
