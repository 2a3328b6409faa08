"""The VRM assigns a VM to a host only in memory: a restart loses the host and the epoch."""

from contextlib import AbstractContextManager
from typing import Any

from cluster.roles.vrm.inventory.inventory import Inventory
from tests.simulated.bugs.replacing import replaced

SEEDS = 3
FIRST = 2


def _unwritten(true: Any) -> Any:
    def give(inventory: Inventory, vm: Any, host: Any) -> None:
        true(inventory, vm, host)
        inventory._store.write(
            "UPDATE vms SET host = '', epoch = ? WHERE number = ?", (vm.epoch - 1, vm.number)
        )

    return give


def planted() -> AbstractContextManager[None]:
    return replaced(Inventory, "assign", _unwritten)
