"""Interface to the volumes that operators attach, detach, move and take snapshots of."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Sequence

from cluster.roles.vrm.inventory.records import Vm


class Volumes(ABC):
    """Facts about volumes that other procedures depend on. See ``volumes/facade.py``."""

    @abstractmethod
    def local_titles(self, host: str) -> Sequence[str]:
        """Return the titles of the volumes on the local datastores of ``host``."""

    @abstractmethod
    def has_snapshots(self, vm: Vm) -> bool:
        """Return whether a volume of ``vm`` has snapshots of its own."""

    @abstractmethod
    def is_detaching(self, array: str, vm_number: int) -> bool:
        """Return whether ``array`` may still count a detached volume among those of a VM.

        Deleting the VM's volumes would then delete that one too.
        """

    @abstractmethod
    async def settle_moves(self, vm: Vm) -> None:
        """Return once no volume of ``vm``, which is about to be fenced, can change its array."""


class NoVolumes(Volumes):
    """Stand-in until the parts for volumes are built."""

    def local_titles(self, host: str) -> Sequence[str]:
        return ()

    def has_snapshots(self, vm: Vm) -> bool:
        return False

    def is_detaching(self, array: str, vm_number: int) -> bool:
        return False

    async def settle_moves(self, vm: Vm) -> None:
        pass
