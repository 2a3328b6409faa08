"""Interface to the swap files that VMs need in clusters with memory overcommit."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence

from cluster.roles.vrm.inventory.records import Vm
from fusion.errors import FusionError


class SwapFiles(ABC):
    """Swap file space on the arrays. See ``volumes/swap_files.py``."""

    @abstractmethod
    async def allocate(self, vms: Sequence[Vm]) -> Mapping[int, FusionError]:
        """Allocate swap files for ``vms``, which have a host or are about to get one.

        Return the errors of those that didn't get enough space, by VM number.
        """


class NoSwapFiles(SwapFiles):
    """Stand-in for a datacenter without memory overcommit, or without arrays."""

    async def allocate(self, vms: Sequence[Vm]) -> Mapping[int, FusionError]:
        return {}
