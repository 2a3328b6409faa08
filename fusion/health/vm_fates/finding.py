"""The fates of VMs at an instant of a run, from their downtimes and their accounts."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from fusion.base.periods import Period, covers, joined, within
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.outage_account import AccountKind, OutageAccount
from fusion.health.accounts.waits import Wait
from fusion.health.vm_fates.downtime import VmDowntime
from fusion.health.vm_fates.fates import FateKind, VmFate
from fusion.health.vm_fates.words import PAUSED, reason_for, reason_of

#: A guest that works for less, as between the end of a hang and its fencing, has not returned.
_LEAST_RETURN_S = 0.1


def fates_at(
    at_s: float, downtimes: Iterable[VmDowntime], accounts: Iterable[OutageAccount]
) -> tuple[VmFate, ...]:
    """Return the fate of each VM that has been down by ``at_s``. Those still down come first."""
    of_vms = {account.name: account for account in accounts if account.kind is AccountKind.VM}
    fates = [_fate(each, at_s, of_vms.get(each.vm)) for each in downtimes if each.total_s(at_s)]
    return in_order(fates)


def in_order(fates: Iterable[VmFate]) -> tuple[VmFate, ...]:
    """Return the VMs that are still down by name, and then the others by their downtime."""
    fates = list(fates)
    down = sorted((fate for fate in fates if fate.is_down), key=lambda fate: fate.vm)
    others = sorted((fate for fate in fates if not fate.is_down), key=lambda it: -it.downtime_s)
    return (*down, *others)


def wait_at(at_s: float, account: OutageAccount | None) -> Wait | None:
    """Return the wait that kept a VM down at ``at_s``."""
    phases = account.phases if account else ()
    return next((it.wait for it in reversed(phases) if it.from_s < at_s <= it.to_s), None)


def _fate(downtime: VmDowntime, at_s: float, account: OutageAccount | None) -> VmFate:
    periods = within(downtime.periods, 0.0, at_s)
    kind = _kind(downtime, at_s)
    return VmFate(
        vm=downtime.vm,
        kind=kind,
        downtime_s=downtime.total_s(at_s),
        longest_s=max(to_s - from_s for from_s, to_s in _uninterrupted(periods)),
        reason=_reason(downtime, at_s, account) if kind is FateKind.STILL_DOWN else "",
    )


def _uninterrupted(periods: Sequence[Period]) -> list[Period]:
    """Return ``periods`` without gaps that are too short to count as a return."""
    widened = joined((from_s, to_s + _LEAST_RETURN_S) for from_s, to_s in periods)
    ends_s = [to_s for _, to_s in periods]
    return [(from_s, max(it for it in ends_s if it <= to_s)) for from_s, to_s in widened]


def _kind(downtime: VmDowntime, at_s: float) -> FateKind:
    if downtime.is_down_at(at_s):
        return FateKind.STILL_DOWN
    if within(downtime.restarts, 0.0, at_s):
        return FateKind.RESTARTED
    if within((*downtime.stalls, *downtime.cuts), 0.0, at_s):
        return FateKind.CONTINUED
    return FateKind.PAUSED


def _reason(downtime: VmDowntime, at_s: float, account: OutageAccount | None) -> str:
    wait = wait_at(at_s, account)
    if wait is not None and wait.cause is not WaitCause.NO_ANSWER:
        return reason_of(wait)
    if covers(downtime.cuts, at_s):
        return reason_for(WaitCause.NO_NETWORK)
    return PAUSED if covers(downtime.pauses, at_s) else reason_for(WaitCause.NO_ANSWER)
