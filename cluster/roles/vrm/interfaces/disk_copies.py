"""Interface to the copies that replicated local datastores keep on other hosts."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Sequence

from cluster.roles.vrm.inventory.records import Vm
from cluster.rpc.v1.pools_pb2 import CopyStatus


class DiskCopies(ABC):
    """Copies from which HA restarts VMs with local disks. See ``pools/replication.py``."""

    @abstractmethod
    async def refresh(self, vm: Vm) -> None:
        """Update ``vm`` with the hosts that have its local volumes and their copies."""

    @abstractmethod
    async def promote(self, vm: Vm) -> None:
        """Switch ``vm`` to the copy on the host that it is assigned to, if that copy is usable."""

    @abstractmethod
    def statuses(self) -> Sequence[CopyStatus]:
        """Return the state of the copies on each replicated local datastore."""

    @abstractmethod
    def awaits_first_turn(self, vm: Vm) -> bool:
        """Return whether ``vm`` is replicated, and its copies have not been asked for yet."""


class NoDiskCopies(DiskCopies):
    """Stand-in for a datacenter without replicated local datastores."""

    async def refresh(self, vm: Vm) -> None:
        pass

    async def promote(self, vm: Vm) -> None:
        pass

    def statuses(self) -> Sequence[CopyStatus]:
        return ()

    def awaits_first_turn(self, vm: Vm) -> bool:
        return False
