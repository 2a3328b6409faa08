"""The VRM assigns a VM to a host only in memory: a restart loses the host and the epoch."""

from contextlib import AbstractContextManager
from typing import Any

from cluster.roles.vrm.inventory.assignments import VmAssignments
from tests.simulated.bugs.replacing import replaced

SEEDS = 3
FIRST = 2


def _unwritten(true: Any) -> Any:
    def give(assignments: VmAssignments, vm: Any, host: Any) -> None:
        true(assignments, vm, host)
        assignments.tables.store.write(
            "UPDATE vms SET host = '', epoch = ? WHERE number = ?", (vm.epoch - 1, vm.number)
        )

    return give


def planted() -> AbstractContextManager[None]:
    return replaced(VmAssignments, "assign", _unwritten)
