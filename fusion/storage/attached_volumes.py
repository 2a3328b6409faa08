"""Volumes of a VM as they are attached, detached, enlarged and copied."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import replace
from itertools import count

from fusion.base.volume_id import VolumeId
from fusion.errors import InvalidInput
from fusion.spec import VmSpec, VolumeSpec

#: Most volumes of a VM.
MAX_VOLUMES = 60

#: Number above those of all snapshots and attachments: it stands for the VM as it is now.
PRESENT = 1 << 62


def id_of(vm_number: int, index: int, volume: VolumeSpec) -> VolumeId:
    """Return the identity of the volume that VM ``vm_number`` has at ``index``."""
    return volume.id or VolumeId(vm_number, index)


def free_index(spec: VmSpec, leaving: Iterable[int] = (), wanted: int | None = None) -> int:
    """Return the ``wanted`` index for a new volume of a VM, or the lowest that is free.

    No volume has it, and none of those that leave the VM. The first volume of a VM stays the first,
    so others come after it. Raises ``InvalidInput``.
    """
    own = [index for index, _ in spec.indexed_volumes()]
    taken, least = {*leaving, *own}, min(own, default=0)
    if wanted is None:
        return next(index for index in count(least) if index not in taken)
    if not least <= wanted < MAX_VOLUMES or wanted in taken:
        raise InvalidInput(f"index: {wanted} is not available on VM {spec.name}; omit it")
    return wanted


def is_first(spec: VmSpec, index: int) -> bool:
    """Return whether a VM has its first volume at ``index``; the array of that decides on it."""
    return bool(spec.volumes) and spec.indexed_volumes()[0][0] == index


def with_volume(spec: VmSpec, index: int, volume: VolumeSpec) -> VmSpec:
    """Return ``spec`` with ``volume`` at ``index``, in place of one that is there."""
    return _with(spec, dict(spec.indexed_volumes()) | {index: volume})


def without_volume(spec: VmSpec, index: int) -> VmSpec:
    """Return ``spec`` without the volume at ``index``; the others keep theirs."""
    return _with(spec, {at: volume for at, volume in spec.indexed_volumes() if at != index})


def volumes_in(spec: VmSpec, snapshot: int) -> dict[int, VolumeSpec]:
    """Return the volumes that snapshot number ``snapshot`` of a VM has, by their indexes.

    It has those that were attached before it was taken, and not detached since.
    """
    return {at: volume for at, volume in spec.indexed_volumes() if volume.attachment < snapshot}


def copied_volumes(spec: VmSpec, snapshot: int) -> tuple[VolumeSpec, ...]:
    """Return the volumes of a new VM that is made from a snapshot of another, at its indexes."""
    return _in_order(
        {
            at: replace(volume, name="", attachment=0, id=None)
            for at, volume in volumes_in(spec, snapshot).items()
        }
    )


def can_be_copied(copy: VmSpec, source: VmSpec, snapshot: int) -> bool:
    """Return whether a snapshot of ``source`` has all volumes of ``copy``, in their sizes."""
    there = volumes_in(source, snapshot)
    sizes = {index: volume.size_bytes for index, volume in there.items()}
    return all(sizes.get(index) == volume.size_bytes for index, volume in copy.indexed_volumes())


def _with(spec: VmSpec, volumes: Mapping[int, VolumeSpec]) -> VmSpec:
    return replace(spec, volumes=_in_order(volumes))


def _in_order(volumes: Mapping[int, VolumeSpec]) -> tuple[VolumeSpec, ...]:
    """Return volumes in the order of their indexes, which they name unless it is the position."""
    return tuple(
        replace(volumes[index], index=index if index != place else 0)
        for place, index in enumerate(sorted(volumes))
    )
