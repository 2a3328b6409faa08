"""The VRM keeps a new VM only in memory: a restart loses it."""

from contextlib import AbstractContextManager
from typing import Any

from cluster.roles.vrm.inventory.catalog import VmCatalog
from tests.simulated.bugs.replacing import replaced

SEEDS = 3
FIRST = 2


def _unwritten(true: Any) -> Any:
    def create(catalog: VmCatalog, specs: Any) -> Any:
        vms = true(catalog, specs)
        for vm in vms:
            catalog.tables.store.write("DELETE FROM vms WHERE number = ?", (vm.number,))
        return vms

    return create


def planted() -> AbstractContextManager[None]:
    return replaced(VmCatalog, "create", _unwritten)
