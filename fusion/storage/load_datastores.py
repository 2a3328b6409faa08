"""Disk loads of guests by datastore."""

from __future__ import annotations

from dataclasses import dataclass

from fusion.storage.datastores import Datastore
from fusion.storage.load_sharing import Wanted
from fusion.storage.volumes import Volume, Volumes


@dataclass(slots=True)
class DatastoreLoad:
    """Operations per second on a datastore."""

    name: str
    reads: float = 0.0
    writes: float = 0.0


def load_on(volumes: Volumes, rates: Wanted) -> tuple[DatastoreLoad, ...]:
    """Return the load on each datastore.

    Linked clones read their image and write their own volume.
    """
    loads = {each.name: DatastoreLoad(each.name) for each in volumes.datastores}
    numbers, reads, writes = (column.tolist() for column in rates[:3])
    indexes = rates.volume.tolist()
    for vm_number, index, read, written in zip(numbers, indexes, reads, writes, strict=True):
        volume = volumes.get(vm_number, index)
        if volume is not None:
            loads[_read_from(volume).name].reads += read
            loads[volume.datastore.name].writes += written
    return tuple(loads.values())


def _read_from(volume: Volume) -> Datastore:
    """Return the datastore that a guest mostly reads: that of its image, if it has one."""
    layer = volume.parent
    while layer is not None and layer.vm_number == volume.vm_number:
        layer = layer.parent
    return volume.datastore if layer is None else layer.datastore
