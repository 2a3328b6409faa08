"""Events about VMs that follow their plans together: one for each group, not for each VM."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import datetime

from cluster.roles.vrm.hibernation.plans.due_vms import DueVm
from cluster.roles.vrm.inventory.image_orders import OrderCause
from cluster.roles.vrm.tasks.events import Events, Severity
from fusion.base.calendar import date_of
from fusion.settings.hibernation import Turn

#: Kind of these events. A warning reports VMs that wait, and info the end.
KIND = "vm.hibernation-plan"

#: Cluster and group of the VMs, their turn, and its cause.
_Key = tuple[str, str, Turn, OrderCause]


@dataclass(slots=True)
class _Group:
    """VMs of a group with the same turn. Those under way are neither ``waiting`` nor ended."""

    open: dict[DueVm, None] = field(default_factory=dict)
    waiting: dict[DueVm, None] = field(default_factory=dict)
    followed: list[str] = field(default_factory=list)  # names of VMs that hibernated or woke
    warned: bool = False
    is_restored: bool = False  # a VRM before this one may have warned


class PlanReports:
    """Emits an event once all VMs of a group have followed their plan, or the others wait."""

    def __init__(self, events: Events, starts_at: datetime) -> None:
        self._events = events
        self._starts_at = starts_at
        self._groups: dict[_Key, _Group] = {}

    def begin(self, found: Iterable[DueVm]) -> None:
        for due in found:
            self._groups.setdefault(_key(due), _Group()).open[due] = None

    def mark_restored(self) -> None:
        """Note that all groups began before a restart of the VRM."""
        for group in self._groups.values():
            group.is_restored = True

    def waits(self, due: DueVm) -> None:
        """Note that ``due`` cannot follow its plan yet."""
        group = self._groups[_key(due)]
        group.waiting[due] = None
        self._judge(due, group)

    def resumes(self, due: DueVm) -> None:
        self._groups[_key(due)].waiting.pop(due, None)

    def end(self, due: DueVm, *, followed: bool) -> None:
        """Note that ``due`` is over: the VM ``followed`` its plan, or need not."""
        group = self._groups[_key(due)]
        del group.open[due]
        group.waiting.pop(due, None)
        if followed:
            group.followed.append(due.vm.name)
        self._judge(due, group)

    def _judge(self, due: DueVm, group: _Group) -> None:
        cluster, _, turn, cause = key = _key(due)
        what = "awake" if turn.wakes else "hibernated"
        at = f"{date_of(self._starts_at, turn.at_s):%a %H:%M}".lower()
        why = "idle" if cause is OrderCause.IDLE else f"scheduled for {at}"
        if not group.open:
            del self._groups[key]
            if group.followed or group.warned or group.is_restored:
                text = f"{_title(group.followed, due.vm.group)} {what}: {why}"
                self._events.emit(Severity.INFO, KIND, text, cluster=cluster)
        elif len(group.waiting) == len(group.open) and not group.warned:
            group.warned = True
            first = next(iter(group.waiting))
            names = [each.vm.name for each in group.waiting]
            text = f"{_title(names, due.vm.group)} not {what} yet ({why})"
            reason = f"{first.vm.title}: {first.why}"
            self._events.emit(Severity.WARNING, KIND, f"{text}; {reason}", cluster=cluster)


def _key(due: DueVm) -> _Key:
    return due.vm.spec.cluster, due.vm.group, due.turn, due.cause


def _title(names: list[str], group: str) -> str:
    """Return the subject of a sentence about the VMs called ``names``, and its verb."""
    if len(names) == 1:
        return f"VM {names[0]} is"
    return f"{len(names) or 'no'} VMs{f' in {group}' if group else ''} are"
