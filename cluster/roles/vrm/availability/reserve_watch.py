"""Clusters that no longer keep the room for failures that their admission control demands."""

from __future__ import annotations

from cluster.roles.vrm.availability.admission_control import AdmissionControl
from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.tasks.events import Severity, active_objects
from cluster.runtime.quiet import SkipConditions

#: Kind of events about clusters that lack the room, or have it again.
RESERVE = "cluster.reserve"


class ReserveWatch:
    """Reports clusters without enough room.

    Admission control refuses orders that would use it. Failures, maintenance and hosts that are
    switched off take it as well. A shortage is reported once two checks in turn have found it.
    """

    def __init__(self, core: Core, resync: HostResync) -> None:
        self._inventory = core.inventory
        self._events = core.events
        self._resync = resync
        self._admission = AdmissionControl(core.inventory, resync)
        self._reported = active_objects(core.store, RESERVE)
        self._found: dict[str, str] = {}  # by the last check
        self._revision = -1  # of the inventory then
        core.hooks.add_skip_conditions.follow(self._add_skip_conditions)

    def _add_skip_conditions(self, conditions: SkipConditions) -> None:
        conditions.is_too_early |= any(name not in self._reported for name in self._found)

    def check(self) -> None:
        if not self._resync.over:
            return
        before = self._found
        if self._revision != self._inventory.revisions.total:
            self._revision = self._inventory.revisions.total
            self._found = self._admission.shortages()
        for name, why in self._found.items():
            if name in before and name not in self._reported:
                self._reported[name] = None
                text = f"cluster {name} doesn't have enough failover capacity: {why}"
                self._events.emit(Severity.WARNING, RESERVE, text, cluster=name, about=name)
        for name in [name for name in self._reported if name not in self._found]:
            del self._reported[name]
            text = f"cluster {name} has enough failover capacity again"
            self._events.emit(Severity.INFO, RESERVE, text, cluster=name, about=name)
