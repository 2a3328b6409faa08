"""Attachments of volumes to VMs, each with a number that only rises."""

from __future__ import annotations

from typing import NamedTuple

from fusion.base.volume_id import VolumeId
from fusion.errors import InvalidInput, NotFound, Refused
from fusion.storage.volumes import Disk, Volume, Volumes
from fusion.units import MAX_SIZE_BYTES
from fusion.vms.states import vm_id


class Attachment(NamedTuple):
    """Attachment of a volume to a VM, at a ``place`` among the volumes there: their index."""

    volume: VolumeId
    vm_number: int
    place: int
    number: int


class Attachments:
    """Attaches volumes and detaches them. No block moves: only the VM that has a volume changes.

    An ended attachment, and all with lower numbers, are refused from then on, since requests for
    them may still be on their way.
    """

    def __init__(self, volumes: Volumes) -> None:
        self._volumes = volumes

    def find(self, volume_id: VolumeId) -> Volume:
        """Return a volume by its identity. Raises ``NotFound``."""
        volume = self._volumes.known(volume_id)
        if volume is None:
            raise NotFound(f"volume {volume_id} not found on this array")
        return volume

    def create(self, volume_id: VolumeId, disk: Disk) -> Volume | None:
        """Create a volume that no VM has; return ``None`` if it exists.

        Raises ``InvalidInput``, ``Refused`` or ``DatastoreFull``.
        """
        if not self._volumes.create(volume_id.number, [disk]):
            return None
        volume = self.find(volume_id)
        self._volumes.place(volume, 0, 0, 0)
        return volume

    def attach(self, wanted: Attachment) -> Volume | None:
        """Attach a volume; return ``None`` if it is attached in this way already.

        Raises ``NotFound``, ``InvalidInput`` and ``Refused``.
        """
        volume_id, vm_number, index, number = wanted
        volume = self.find(volume_id)
        if not vm_number or not 0 < number <= MAX_SIZE_BYTES:
            raise InvalidInput("specify the VM, and an attachment number from 1 to 2^63 - 1")
        if (volume.owner, volume.index, volume.attachment) == wanted[1:]:
            return None
        if number <= volume.attachment:
            raise Refused(
                f"volume {volume_id} has already reached attachment {volume.attachment}, so "
                f"{number} is no longer valid"
            )
        if volume.owner:
            raise Refused(f"volume {volume_id} is attached to VM {vm_id(volume.owner)}")
        if self._volumes.get(vm_number, index) is not None:
            raise Refused(f"VM {vm_id(vm_number)} already has a volume {index}")
        self._volumes.place(volume, vm_number, index, number)
        return volume

    def is_over(self, volume: Volume, number: int) -> bool:
        """Return whether attachment ``number`` of a volume has ended, and cannot begin again."""
        return volume.attachment > number or (not volume.owner and volume.attachment == number)

    def detach(self, volume: Volume, number: int) -> None:
        """End attachment ``number``, whether it has begun or not."""
        self._volumes.place(volume, 0, 0, number)
