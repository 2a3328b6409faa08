"""Snapshots of single volumes, and new content for volumes that no VM has."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from fusion.base.volume_id import VolumeId
from fusion.errors import InvalidInput, NotFound, Refused
from fusion.storage.layers import Changes, Freed, Layer
from fusion.storage.snapshots import Snapshots
from fusion.storage.volumes import Volume
from fusion.units import MAX_SIZE_BYTES
from fusion.vms.states import vm_id


class VolumeSnapshots:
    """Snapshots by volume and number.

    The numbers of a volume only rise, also when it moves to another datastore or array. So a late
    request is refused.
    """

    def __init__(self, snapshots: Snapshots) -> None:
        self._snapshots = snapshots
        self._last: dict[VolumeId, int] = {}  # number that was taken or deleted

    def load(self, last: Iterable[tuple[VolumeId, int]]) -> None:
        """Restore the last number of each volume."""
        self._last.update(last)

    def last(self, volume_id: VolumeId) -> int:
        """Return the highest number that a volume has had; 0 if it had none."""
        return self._last.get(volume_id, 0)

    def raise_last(self, volume_id: VolumeId, number: int) -> None:
        """Begin a request by its number. Raises ``Refused`` unless that is a new one."""
        if number <= self.last(volume_id):
            raise Refused(
                f"volume {volume_id} has already reached number {self.last(volume_id)}, so "
                f"{number} is no longer valid"
            )
        self._last[volume_id] = number

    def forget(self, volume_id: VolumeId) -> None:
        """Forget a volume that is deleted."""
        self._last.pop(volume_id, None)

    def find(self, volume: Volume, snapshot: int) -> Layer:
        """Return the layer of a volume in a snapshot, also of its VM. Raises ``NotFound``."""
        for layer in self._snapshots.of_volume(volume.id):
            if layer.snapshot == snapshot:
                return layer
        raise NotFound(f"snapshot {snapshot} of volume {volume.id} not found here")

    def take(self, volume: Volume, snapshot: int) -> Changes:
        """Freeze a volume. Raises ``InvalidInput``, or ``Refused`` for an earlier number."""
        if not 0 < snapshot <= MAX_SIZE_BYTES:
            raise InvalidInput("snapshot: must be from 1 to 2^63 - 1")
        changes = Changes()
        if any(layer.snapshot == snapshot for layer in self._snapshots.of_volume(volume.id)):
            return changes
        self.raise_last(volume.id, snapshot)
        self._snapshots.freeze(volume, snapshot, changes, alone=True)
        return changes

    def drop(self, volume: Volume, snapshot: int) -> Changes:
        """Delete a snapshot, whether it exists or not; its blocks go to all that read them."""
        if not 0 < snapshot <= MAX_SIZE_BYTES:
            raise InvalidInput("snapshot: must be from 1 to 2^63 - 1")
        self._last[volume.id] = max(snapshot, self.last(volume.id))
        found = self._snapshots.of_volume(volume.id)
        changes = Changes()
        self._snapshots.thaw(
            [layer for layer in found if layer.alone and layer.snapshot == snapshot], changes
        )
        return changes


def clear(volume: Volume) -> Freed:
    """Delete the content of a volume.

    Raises ``Refused`` if a VM has it, or if it has snapshots.
    """
    _check_changeable(volume)
    before_bytes = volume.allocated_bytes
    for offset in list(volume.blocks):
        volume.blocks.put(offset, 0)
    volume.datastore.take(volume.allocated_bytes - before_bytes)
    return Freed(volume.vm_number, volume.disk.index, volume.place)


def fill(volume: Volume, attachment: int, sizes: Mapping[int, int]) -> None:
    """Write content to a volume that was cleared by the number ``attachment``.

    Raises ``Refused`` if it was cleared or attached again, ``InvalidInput`` and ``DatastoreFull``.
    """
    _check_changeable(volume)
    if volume.attachment != attachment:
        raise Refused(
            f"volume {volume.id} has already reached attachment {volume.attachment}, so content "
            f"for {attachment} is no longer valid"
        )
    volume.write(sizes)


def _check_changeable(volume: Volume) -> None:
    if volume.owner:
        raise Refused(f"volume {volume.id} is attached to VM {vm_id(volume.owner)}")
    if volume.parent is not None:
        raise Refused(f"volume {volume.id} has snapshots; delete them first")
