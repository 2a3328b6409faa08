"""Space that volumes need on another datastore, and space that datastores have."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.agents.array_client import ArrayClient
from cluster.roles.vrm.agents.data_copies import DataCopying
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.volumes.clients import VolumeArrays
from cluster.roles.vrm.volumes.volume_log import FoundVolume
from fusion.base.reasons import LackOfRoom
from fusion.base.volume_id import VolumeId
from fusion.errors import Refused
from fusion.storage.attached_volumes import is_first
from fusion.storage.evacuation import Space
from fusion.storage.swap_files import swap_bytes
from fusion.units import format_size
from fusion.vms.states import VmState


@dataclass(eq=False)
class Room:
    """Asks arrays for their space. Requests raise ``ArrayUnavailable``."""

    core: Core
    _: KW_ONLY
    arrays: VolumeArrays
    datastores: ArrayClient
    copying: DataCopying

    async def spaces(self, array: str) -> list[Space]:
        """Return the datastores of ``array``."""
        reply = await self.datastores.datastores(array)
        return [
            Space(each.name, array, each.capacity_bytes, each.capacity_bytes - each.allocated_bytes)
            for each in reply.datastores
        ]

    async def uses(self, array: str, *volumes: VolumeId) -> Mapping[VolumeId, int]:
        """Return the space that each of ``volumes`` takes, by default each on ``array``."""
        return await self.arrays.allocated_bytes(array, volumes)

    def needed_bytes(self, found: FoundVolume, uses: Mapping[VolumeId, int]) -> int:
        """Return the space of a volume, and of the swap file that follows a first one."""
        size_bytes, vm = uses.get(found.id, 0), found.vm
        if vm is None or not is_first(vm.spec, found.index) or vm.state is VmState.STOPPED:
            return size_bytes
        return size_bytes + swap_bytes(vm.spec, self.core.inventory.cluster(vm.spec.cluster))

    async def check(
        self, found: FoundVolume, array: str, datastore: str, taken_bytes: int = 0
    ) -> int:
        """Return the space that a copy of a volume needs on ``datastore``.

        Raises ``Refused`` if that and ``taken_bytes`` would fill it, and freeze its VMs.
        """
        self.check_served(found, datastore)
        needed_bytes = self.needed_bytes(found, await self.uses(found.spec.array, found.id))
        for space in await self.spaces(array):
            free_bytes = space.free_bytes - taken_bytes
            if space.name == datastore and free_bytes < needed_bytes:
                raise Refused(
                    LackOfRoom(
                        f"datastore {datastore} has {format_size(max(free_bytes, 0))} free, but "
                        f"{format_size(needed_bytes)} is needed; expand it, or choose another"
                    )
                )
        return needed_bytes

    def check_served(self, found: FoundVolume, datastore: str) -> None:
        """Check that disks of hosts serve both ends of a copy. A stall or a block may pass."""
        self.copying.check_served({found.id: found.spec}, [datastore])
