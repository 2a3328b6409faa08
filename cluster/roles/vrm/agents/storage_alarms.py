"""Alarms about overloaded arrays and datastores that fill up."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.tasks.events import Severity, active_objects
from cluster.rpc.v1 import registry_pb2

#: Time for which an array must be overloaded: a few VMs that start together are no reason to act.
PATIENCE_S = 10.0


class ObjectAlarm:
    """Alarms of one kind, each about an object to which a condition applies."""

    def __init__(self, core: Core, kind: str) -> None:
        self._events = core.events
        self._kind = kind
        #: Objects with an active alarm, also of an earlier run of the VRM.
        self.raised = active_objects(core.store, kind)

    def update(self, affected: Iterable[str], raised: str, cleared: str) -> None:
        """Report changes; ``{}`` in both texts stands for the name."""
        now = dict.fromkeys(sorted(affected))
        for name in now:
            if name not in self.raised:
                self._events.emit(Severity.WARNING, self._kind, raised.format(name), about=name)
        for name in self.raised:
            if name not in now:
                self._events.emit(Severity.INFO, self._kind, cleared.format(name), about=name)
        self.raised = now


class StorageAlarms:
    """Raises alarms from the conditions that arrays state to hosts, and hosts report.

    Alarms of an earlier run of the VRM last until their arrays have stated a condition.
    """

    def __init__(self, core: Core) -> None:
        self._clock = core.clock
        self._load = ObjectAlarm(core, "array.load")
        self._space = ObjectAlarm(core, "datastore.space")
        self._overloaded_s = dict.fromkeys(self._load.raised, 0.0)  # since when, by array
        #: Datastores by array; at first any array may have those with an alarm.
        self._nearly_full = dict.fromkeys(core.reach.arrays, frozenset(self._space.raised))

    def apply(self, arrays: Sequence[registry_pb2.ArrayCondition]) -> None:
        """Apply the reported conditions of arrays."""
        if not arrays:
            return
        now_s = self._clock.now()
        for each in arrays:
            self._nearly_full[each.array] = frozenset(each.nearly_full)
            if each.overloaded:
                self._overloaded_s.setdefault(each.array, now_s)
            else:
                self._overloaded_s.pop(each.array, None)
        self._load.update(
            (
                array
                for array, since_s in self._overloaded_s.items()
                if since_s <= now_s - PATIENCE_S or array in self._load.raised
            ),
            "guests are demanding more IOPS than storage {} can deliver",
            "storage {} is keeping up with the guests' IOPS again",
        )
        self._space.update(
            frozenset().union(*self._nearly_full.values()),
            "datastore {} is nearly full",
            "datastore {} has enough space again",
        )
