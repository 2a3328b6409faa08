"""The content of a volume, as an array has it."""

from cluster.roles.storage.inspection import ArrayInspection
from fusion.base.volume_id import VolumeId
from fusion.units import MAX_SIZE_BYTES


def volume_data(facts: ArrayInspection, volume_id: VolumeId) -> set[bytes] | None:
    """Return the data of all blocks of a volume, or ``None`` if it doesn't exist."""
    controller = facts._controller
    volume = controller.volumes.known(volume_id)
    if volume is None:
        return None
    return {block.data for block in controller.history.read(volume, 0, MAX_SIZE_BYTES)}
