"""Linked clones that get all of their content, so that their volumes can leave them."""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass
from functools import partial

from cluster.roles.vrm.clones.images import Images
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.volumes.clients import VolumeArrays
from cluster.roles.vrm.volumes.repetition import Repetition
from cluster.roles.vrm.volumes.volume_log import LooseVolume
from fusion.storage.attached_volumes import id_of


@dataclass(eq=False)
class Unlinking:
    """Ends the use of images by linked clones, which are stopped and have no snapshots."""

    core: Core
    _: KW_ONLY
    images: Images
    arrays: VolumeArrays
    repetition: Repetition

    def needs(self, volume: LooseVolume, vm: Vm) -> bool:
        """Return whether a volume that leaves ``vm`` may read the image of another VM."""
        return not volume.spec.attachment and self.images.is_linked(vm)

    async def unlink(self, volume: LooseVolume, vm: Vm) -> None:
        """Have arrays copy what the volumes of a VM read from its image; one of them leaves it.

        Raises ``FusionError``. Then the first volume still reads the image, since it is the last
        one to be copied: the next start may give it a new image.
        """
        arrays = {volume.id: volume.spec.array}
        for index, other in vm.spec.indexed_volumes():
            if not other.attachment:
                arrays[id_of(vm.number, index, other)] = other.array
        for volume_id in sorted(arrays, reverse=True):
            unlink = partial(self.arrays.unlink, volume_id, arrays[volume_id])
            await self.repetition.attempt(unlink)
        with self.core.store.transaction():
            self.images.release_all(vm)
