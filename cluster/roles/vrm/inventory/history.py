"""Durable records of what VMs went through, each with the task that lasts as long."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, fields
from operator import attrgetter
from typing import Any, ClassVar

from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.records import Vm, deleted_vm, name_of
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.roles.vrm.tasks.table import ColumnCodec, Table
from cluster.roles.vrm.tasks.tasks import Task, Tasks
from fusion.base.retention import KEPT_RECORDS

#: Number of ended records that are kept; older ones are deleted.
KEPT = KEPT_RECORDS

#: An instant that has not come.
NOT_YET = -1.0

WAITING = "waiting"
UNDER_WAY = "under way"


@dataclass(slots=True, eq=False)
class VmRecord:
    """Record about a VM, which may have been deleted since.

    ``outcome`` is ``WAITING``, ``UNDER_WAY`` or the state in which it ended, followed by a colon
    and the reason where there is one.
    """

    number: int
    vm: Vm
    task: Task
    outcome: str

    @property
    def state(self) -> str:
        """Outcome without its reason."""
        return self.outcome.partition(":")[0]

    @property
    def ended(self) -> bool:
        return self.outcome not in (WAITING, UNDER_WAY)


class History[Record: VmRecord, Total]:
    """Records of one kind, oldest first; at most one of each VM is open.

    In memory a record refers to objects, and in its table it has their names. ``totals`` counts the
    records that ended in this run of the VRM.
    """

    #: Class of the records, and their table.
    record_class: ClassVar[type[Any]]
    table: ClassVar[str]
    #: Counter that numbers them, and the kind of their tasks.
    counter: ClassVar[str]
    kind: ClassVar[str]
    #: Fields that refer to hosts.
    hosts: ClassVar[tuple[str, ...]]

    def __init__(
        self, store: VrmStore, inventory: Inventory, tasks: Tasks, totals: Iterable[Total]
    ) -> None:
        self._store = store
        self._tasks = tasks
        self._clock = tasks.clock
        self._records: dict[int, Record] = {}
        self._open: dict[int, Record] = {}  # by the number of the VM
        self._open_of: dict[Task, Record] = {}
        # All keys exist from the start: a metric that appears with its first count has no increase.
        self.totals: Counter[Total] = Counter(dict.fromkeys(totals, 0))
        self._values = attrgetter(*(field.name for field in fields(self.record_class)))
        forms = {field: host_form(inventory, field) for field in self.hosts}
        forms["vm"] = ColumnCodec(
            ["vm_number", "vm_name"],
            attrgetter("number", "name"),
            lambda number, name: inventory.vms.get(number) or deleted_vm(number, name),
        )
        forms["task"] = ColumnCodec(
            ["task"],
            lambda task: (task.id,),
            lambda identity: tasks.recall(identity, self.kind, "", ""),
        )
        self._table: Table[Record] = Table(store, self.table, self.record_class, forms=forms)
        for record in self._table.read("ORDER BY number"):
            self._remember(record)

    # Reading

    def all(self) -> list[Record]:
        return list(self._records.values())

    def later_than(self, number: int, vm: Vm | None) -> Iterator[Record]:
        """Yield the records with a higher ``number``, of one VM unless it is ``None``."""
        for record in self._records.values():
            if record.number > number and (vm is None or record.vm.number == vm.number):
                yield record

    def snapshot(self) -> list[Record]:
        """Return copies of all records, which do not change with them."""
        return [self.record_class(*self._values(record)) for record in self._records.values()]

    def open(self) -> list[Record]:
        """Return the records that wait or are under way."""
        return list(self._open.values())

    def under_way(self) -> list[Record]:
        return [record for record in self._open.values() if record.outcome == UNDER_WAY]

    def open_for(self, vm: Vm) -> Record | None:
        """Return the open record of ``vm``, if it has one."""
        return self._open.get(vm.number)

    def of_task(self, task: Task) -> Record | None:
        """Return the open record of ``task``, if it has one."""
        return self._open_of.get(task)

    # Writing

    def _add(self, record: Record) -> None:
        """Add a new record, and delete the oldest that have ended where there are too many."""
        self._remember(record)
        self._table.put(record)
        while len(self._records) > KEPT:
            ended = (each for each in self._records.values() if each.ended)
            oldest = next((each for each in ended if not self._is_needed(each)), None)
            if oldest is None:
                return
            self._forget(oldest)

    def _is_needed(self, record: Record) -> bool:
        """Return whether a record that has ended is kept, however old it is."""
        return False

    def _end(self, record: Record, outcome: str, total: Total) -> None:
        record.outcome = outcome
        self.totals[total] += 1
        del self._open[record.vm.number], self._open_of[record.task]
        self._table.put(record)

    def _remember(self, record: Record) -> None:
        self._records[record.number] = record
        if not record.ended:
            self._open[record.vm.number] = self._open_of[record.task] = record

    def _forget(self, record: Record) -> None:
        del self._records[record.number]
        self._store.write(f"DELETE FROM {self.table} WHERE number = ?", (record.number,))


def host_form(inventory: Inventory, column: str) -> ColumnCodec:
    """Return the form of a field that refers to a host or to none: its name in ``column``."""
    return ColumnCodec(
        [column],
        lambda host: (name_of(host),),
        lambda name: inventory.recorded_host(name) if name else None,
    )
