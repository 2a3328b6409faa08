"""VMs that were moved away to empty a host, until that host is in use again."""

from __future__ import annotations

from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.tasks.store import VrmStore


class Evacuated:
    """The last host that each VM left in an evacuation; durable."""

    def __init__(self, store: VrmStore) -> None:
        self._store = store

    def add(self, vm: Vm, host: Host) -> None:
        """Record that ``vm`` was moved away to empty ``host``."""
        self._store.write("INSERT OR REPLACE INTO evacuated VALUES (?, ?)", (vm.number, host.name))

    def drop(self, vm: Vm) -> None:
        """Delete the record of ``vm``: it has moved for another reason since."""
        self._store.write("DELETE FROM evacuated WHERE vm_number = ?", (vm.number,))

    def of(self, host: Host) -> list[int]:
        """Return the numbers of the VMs that left ``host``; some may have been deleted."""
        rows = self._store.read(
            "SELECT vm_number FROM evacuated WHERE host = ? ORDER BY vm_number", (host.name,)
        )
        return [number for (number,) in rows]

    def forget(self, host: Host) -> None:
        """Delete all records of ``host``: no VM is to return to it."""
        self._store.write("DELETE FROM evacuated WHERE host = ?", (host.name,))
