"""VMs that are to hibernate or to wake by their plans, in the store until they have."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.image_orders import OrderCause
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.tasks import Task
from fusion.settings.hibernation import WINDOW_S, Turn


@dataclass(slots=True, eq=False)
class DueVm:
    """A VM that is to follow ``turn``, until ``ends_s``.

    ``last_order`` is the number of the last task that had changed its state: a later one, by an
    operator, counts in place of the plan. A VM that cannot follow yet waits, and ``why`` says for
    what.
    """

    vm: Vm
    turn: Turn
    cause: OrderCause
    last_order: int
    ends_s: float = math.inf
    not_before_s: float = 0.0
    why: str = ""


class DueVms:
    """At most one turn of each VM: the last one counts. Idle VMs are not stored."""

    def __init__(self, core: Core) -> None:
        self._store = core.store
        self._tasks = core.tasks
        self._due: dict[int, DueVm] = {}
        rows = core.store.read("SELECT vm_number, wakes, at_s, last_order FROM due_vms")
        for number, wakes, at_s, last_order in rows:
            vm = core.inventory.vms.get(number)
            if vm is not None:
                self._put(DueVm(vm, Turn(at_s, bool(wakes)), OrderCause.SCHEDULE, last_order))

    def __contains__(self, due: DueVm) -> bool:
        """Return whether ``due`` is still to be followed."""
        return self._due.get(due.vm.number) is due

    def has(self, vm: Vm) -> bool:
        return vm.number in self._due

    def all(self) -> list[DueVm]:
        return list(self._due.values())

    def counts(self) -> dict[str, int]:
        """Return the number of VMs by what they are to do."""
        wake = sum(due.turn.wakes for due in self._due.values())
        return {"hibernate": len(self._due) - wake, "wake": wake}

    def add(self, vms: Iterable[Vm], turn: Turn, cause: OrderCause) -> list[DueVm]:
        """Add ``vms``, in place of their earlier turns."""
        found = [DueVm(vm, turn, cause, self._tasks.last_order(vm.id)) for vm in vms]
        for due in found:
            self._put(due)
        self._write(found)
        return found

    def set_order(self, due: DueVm, task: Task) -> None:
        """Record the task that carries ``due`` out, within the transaction that opens it."""
        due.last_order = task.number
        self._write([due])

    def remove(self, due: DueVm) -> None:
        if due in self:
            del self._due[due.vm.number]
            self._store.write("DELETE FROM due_vms WHERE vm_number = ?", (due.vm.number,))

    def _put(self, due: DueVm) -> None:
        if not (due.turn.wakes or due.vm.spec.hibernation.wake_at):
            due.ends_s = due.turn.at_s + WINDOW_S
        self._due[due.vm.number] = due

    def _write(self, found: Sequence[DueVm]) -> None:
        rows = [
            (due.vm.number, due.turn.wakes, due.turn.at_s, due.last_order)
            for due in found
            if due.cause is OrderCause.SCHEDULE
        ]
        if rows:
            self._store.write_many("INSERT OR REPLACE INTO due_vms VALUES (?, ?, ?, ?)", rows)
