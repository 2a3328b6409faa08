"""Orders about datastores: each is checked, and then carried out as a task."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.agents.datastore_log import DatastoreLog
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.datastores.procedure import LayoutProcedure, order_of
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.volumes.datastore_tasks import DELETE, check_idle
from cluster.roles.vrm.volumes.volume_log import VolumeLog
from fusion.base.names import some_of
from fusion.errors import FusionError, InvalidInput, Refused
from fusion.spec import ArraySpec
from fusion.storage.growth import ChangeKind, LayoutChange, changed, users_of
from fusion.vms.rules import name_violations

#: Kind of task, which ends at once.
REOPEN = "datastore.reopen"


@dataclass(eq=False)
class DatastoreOrders:
    """Each request raises ``FusionError``, with nothing changed, if it is not possible."""

    core: Core
    _: KW_ONLY
    log: DatastoreLog
    volumes: VolumeLog
    procedure: LayoutProcedure

    def create(
        self, name: str, array: str, devices: Sequence[str], size_bytes: int, request_id: str
    ) -> Task:
        """Create a datastore on free ``devices``, or with a size."""
        for violation in name_violations(name):
            raise InvalidInput(str(violation))
        expected = self._expected()
        if any(each.name == name for one in expected.values() for each in one.datastores):
            raise Refused(f"datastore {name} already exists; choose another name")
        change = self._change(ChangeKind.CREATE, name, devices, size_bytes)
        chosen = _chosen(expected, array, devices)
        changed(chosen, change)
        return self.procedure.begin(chosen.name, change, request_id)

    def expand(self, name: str, devices: Sequence[str], size_bytes: int, request_id: str) -> Task:
        """Add free ``devices`` to a datastore, or enlarge it to a size."""
        array = self.log.catalog.find(name)
        check_idle(self.core.tasks, name, [DELETE])
        change = self._change(ChangeKind.EXPAND, name, devices, size_bytes)
        changed(self._expected()[array], change)
        return self.procedure.begin(array, change, request_id)

    def delete(self, name: str, request_id: str) -> Task:
        """Delete an empty datastore. Its array checks again, as it has more than volumes."""
        array = self.log.catalog.find(name)
        check_idle(self.core.tasks, name)
        self._check_unused(name)
        leaving = {t.entity for t in self.procedure.under_way() if t.kind == ChangeKind.DELETE}
        if self.log.catalog.array_of.keys() <= {name, *leaving}:
            raise Refused(
                f"datastore {name} is the last one, and VMs need at least one; create another first"
            )
        return self.procedure.begin(array, self._change(ChangeKind.DELETE, name), request_id)

    def reopen(self, name: str, request_id: str) -> Task:
        """Have a datastore admit new volumes again."""
        self.log.catalog.find(name)
        check_idle(self.core.tasks, name)
        with self.core.store.transaction():
            self.log.reopen(name)
            task = self.core.tasks.open(REOPEN, name, name, request_id)
            self.core.outcomes.succeed(task, f"datastore {name} now accepts new volumes")
        return task

    def _change(
        self, kind: ChangeKind, name: str, devices: Sequence[str] = (), size_bytes: int = 0
    ) -> LayoutChange:
        return LayoutChange(kind, name, tuple(devices), size_bytes, self.core.clock.now())

    def _expected(self) -> dict[str, ArraySpec]:
        """Return the arrays after the changes under way, except deletions, which may be refused."""
        arrays = dict(self.log.catalog.arrays)
        for array, change in map(order_of, self.procedure.under_way()):
            if change.kind is not ChangeKind.DELETE:
                with suppress(FusionError):  # an earlier one that it relied on was given up
                    arrays[array] = changed(arrays[array], change)
        return arrays

    def _check_unused(self, name: str) -> None:
        there = [each.title for each in self.volumes.all() if each.spec.datastore == name]
        if there:
            raise Refused(
                f"datastore {name} is not empty: it contains {some_of(there)}; delete or move its "
                f"volumes, for example with 'fusion datastore evacuate {name}'"
            )


def _chosen(arrays: dict[str, ArraySpec], name: str, devices: Sequence[str]) -> ArraySpec:
    """Return the array of a new datastore: that named, or the only one that is possible."""
    if not name:
        arrays = {it: array for it, array in arrays.items() if not array.on_hosts} or arrays
    if not arrays:
        raise Refused("this datacenter has no storage arrays, so it has no datastores")
    if name:
        if name not in arrays:
            raise InvalidInput(f"array: {name[:64]!r} not found; available: {', '.join(arrays)}")
        return arrays[name]
    found = list(arrays.values())
    if devices:
        first = devices[0]
        found = [each for each in found if any(one.name == first for one in each.devices)]
        if not found:
            raise InvalidInput(
                f"device: {first[:64]!r} not found on any array; see 'fusion datastore devices'"
            )
        found = [each for each in found if first not in users_of(each)] or found[:1]
    if len(found) > 1:
        raise InvalidInput(f"array: specify one of {', '.join(each.name for each in found)}")
    return found[0]
