"""A VRM that runs in VMs: which of them is active, and why management is down."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from fusion.spec import Manager


class ActiveVm(NamedTuple):
    """Place of the active VM in ``Manager.vms``, and the instant since which it does not work."""

    place: int
    lost_s: float | None = None


def next_active(
    manager: Manager, active: ActiveVm, working: Sequence[bool], now_s: float
) -> ActiveVm:
    """Return the active VM, given those that work. One that returns late becomes the standby."""
    if working[active.place]:
        return ActiveVm(active.place)
    lost_s = now_s if active.lost_s is None else active.lost_s
    if any(working) and now_s >= lost_s + manager.takeover_s:
        return ActiveVm(working.index(True))
    return ActiveVm(active.place, lost_s)


def up_again_s(manager: Manager, lost: ActiveVm, works_from_s: Sequence[float]) -> float:
    """Return when ``next_active`` ends an outage, given when each VM of the VRM will work."""
    assert lost.lost_s is not None
    taken_over_s = max(lost.lost_s + manager.takeover_s, min(works_from_s))
    return min(works_from_s[lost.place], taken_over_s)


def why_down(manager: Manager, active: ActiveVm, working: Sequence[bool]) -> str:
    """Return a clause with the reason, or nothing while the active VM works."""
    if active.lost_s is None:
        return ""
    lost = manager.vms[active.place]
    if any(working):
        return f"VM {manager.vms[working.index(True)]} is taking over from {lost}"
    return f"the VRM's VM {lost} is out of service"
