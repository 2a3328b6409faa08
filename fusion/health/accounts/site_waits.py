"""Facts that a site's own VRM cannot record: its power cuts, and recoveries elsewhere."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace

from fusion.chaos.faults.kinds import Extent, spec_of
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait
from fusion.health.faults import InjectedFault

#: Time after the return of power within which the VRM has started, and has noticed that.
_VRM_START_S = 10.0

#: Time by which the VRM may date the return of a host's power before the end of its fault.
_LATENCY_S = 1.0


def with_site_waits(
    waits: Sequence[Wait],
    recoveries: Sequence[Wait],
    faults: Sequence[InjectedFault],
    vms: Collection[str],
) -> list[Wait]:
    """Return ``waits`` with ``recoveries``, and with the waits of ``vms`` for a lost site.

    All time without power is due to that, so it is taken out of all other waits.
    """
    cuts = _power_cuts(waits, faults)
    waits = [wait for wait in waits if wait.cause is not WaitCause.SITE_DOWN]
    losses = []
    for cut in cuts:
        waits = [_with_exact_boot(wait, cut, faults) for wait in waits]
        waits = [part for wait in waits for part in _outside(wait, cut)]
        for vm in vms:
            ordered_s = (it.from_s for it in recoveries if it.vm == vm and it.to_s > cut.from_s)
            losses.append(replace(cut, vm=vm, to_s=min([cut.to_s, *ordered_s])))
    return [*waits, *losses, *recoveries]


def _power_cuts(waits: Iterable[Wait], faults: Iterable[InjectedFault]) -> list[Wait]:
    """Return the cuts among ``faults``, and recorded ones that these lack, as after a resume."""
    cuts = [
        Wait("", WaitCause.SITE_DOWN, fault.targets[0], fault.from_s, fault.to_s)
        for fault in faults
        if spec_of(fault.kind).extent is Extent.SITE
    ]
    recorded = (wait for wait in waits if wait.cause is WaitCause.SITE_DOWN)
    return cuts + [wait for wait in recorded if not any(_overlap(wait, cut) for cut in cuts)]


def _with_exact_boot(wait: Wait, cut: Wait, faults: Iterable[InjectedFault]) -> Wait:
    """Let the boot of a host begin with the return of power, which the VRM notices later, unless
    another fault has kept that host off.
    """
    if wait.cause is not WaitCause.HOST_BOOT or not 0 < wait.from_s - cut.to_s <= _VRM_START_S:
        return wait
    of_host = (fault for fault in faults if wait.subject in fault.targets)
    was_kept_off = any(cut.to_s < fault.to_s <= wait.from_s + _LATENCY_S for fault in of_host)
    return wait if was_kept_off else replace(wait, from_s=cut.to_s)


def _outside(wait: Wait, cut: Wait) -> Iterator[Wait]:
    """Yield the parts of ``wait`` before and after ``cut``."""
    if wait.cause is WaitCause.ORDER or not _overlap(wait, cut):
        yield wait
    elif wait.cause is WaitCause.VRM_DOWN:  # it dates its absence from its last record
        if wait.to_s > cut.to_s + _VRM_START_S:
            yield replace(wait, from_s=cut.to_s)
    else:
        if wait.from_s < cut.from_s:
            yield wait.ended(cut.from_s)
        if wait.to_s > cut.to_s:
            yield replace(wait, from_s=cut.to_s)


def _overlap(one: Wait, other: Wait) -> bool:
    return one.from_s <= other.to_s and other.from_s <= one.to_s
