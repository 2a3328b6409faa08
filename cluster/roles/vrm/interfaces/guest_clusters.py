"""Interface to guest clusters, whose member VMs share a volume."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Mapping, Sequence

from cluster.roles.vrm.inventory.records import Vm


class GuestClusters(ABC):
    """Extra steps in the start of a member VM. See ``guest_clusters/member_starts.py``."""

    @abstractmethod
    async def attach_volumes(self, vms: Sequence[Vm]) -> Mapping[int, str]:
        """Attach the shared volumes to the members among ``vms``, before their first start.

        Return the reasons why some of them can't start, by VM number. The call is repeated after a
        VRM restart.
        """

    @abstractmethod
    async def wait_until_active(self, vm: Vm) -> None:
        """Wait a limited time for an active member in each guest cluster that ``vm`` is in."""


class NoGuestClusters(GuestClusters):
    """Stand-in for a datacenter without guest clusters."""

    async def attach_volumes(self, vms: Sequence[Vm]) -> Mapping[int, str]:
        return {}

    async def wait_until_active(self, vm: Vm) -> None:
        pass
