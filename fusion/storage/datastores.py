"""Datastores and their space."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from dataclasses import dataclass

from fusion.errors import DatastoreFull
from fusion.spec import UNLIMITED_DATASTORE, DatastoreSpec, VolumeSpec
from fusion.units import MAX_SIZE_BYTES, format_size

_NONE_REFUSED = MAX_SIZE_BYTES


@dataclass(frozen=True, slots=True)
class DatastoreUse:
    """Use of a datastore.

    ``allocated_bytes`` is reserved by thick volumes, written to thin ones, or taken by swap files,
    copies, other data and ballast. ``provisioned_bytes`` is the size of all volumes.
    """

    name: str
    capacity_bytes: int
    allocated_bytes: int
    provisioned_bytes: int
    volumes: int
    swap_bytes: int = 0
    # Further parts of the allocated space, which only ``planned_use`` and studies tell apart.
    thick_bytes: int = 0
    copy_bytes: int = 0  # of volumes that other hosts replicate to it

    @property
    def is_unlimited(self) -> bool:
        return (self.name, self.capacity_bytes) == UNLIMITED_DATASTORE

    @property
    def overcommit(self) -> float:
        """Provisioned size over capacity. Above 1, not all volumes can be filled."""
        return self.provisioned_bytes / self.capacity_bytes if self.capacity_bytes else 0.0

    @property
    def allocated(self) -> float:
        """Allocated size over capacity."""
        return self.allocated_bytes / self.capacity_bytes if self.capacity_bytes else 0.0


def planned_use(
    stores: Iterable[DatastoreSpec], volumes: Iterable[tuple[int, VolumeSpec]]
) -> tuple[DatastoreUse, ...]:
    """Return the use of ``stores`` by ``volumes``, each after their number, the fullest first.

    The data of thin volumes is part of the other data.
    """
    allocated, provisioned, count = Counter[str](), Counter[str](), Counter[str]()
    for number, volume in volumes:
        provisioned[volume.datastore] += number * volume.size_bytes
        allocated[volume.datastore] += 0 if volume.thin else number * volume.size_bytes
        count[volume.datastore] += number
    found = [
        DatastoreUse(
            name=store.name,
            capacity_bytes=store.capacity_bytes,
            allocated_bytes=allocated[store.name] + store.other_bytes,
            provisioned_bytes=provisioned[store.name],
            volumes=count[store.name],
            thick_bytes=allocated[store.name],
        )
        for store in stores
    ]
    return tuple(sorted(found, key=lambda each: -each.overcommit))


class Datastore:
    """Space for volumes."""

    def __init__(self, spec: DatastoreSpec) -> None:
        self.name = spec.name
        self.capacity_bytes = spec.capacity_bytes
        self.other_bytes = spec.other_bytes  # allocated from the launch on, by no volume
        self.allocated_bytes = spec.other_bytes
        self.provisioned_bytes = 0
        self.volumes = 0
        self.swap_bytes = 0  # allocated by swap files
        self.reserved_bytes = 0  # allocated for volumes that migrate to it
        self.ballast_bytes = 0  # allocated by a fault
        self.copied_bytes = 0  # allocated by copies of the volumes of other hosts
        self.gone_bytes = 0  # capacity of hosts that a pool does without; it counts as allocated
        self._refused_bytes = _NONE_REFUSED  # size of the smallest refused write
        self._is_full_at_launch = spec.is_full_at_launch and not spec.expansions
        self._full_share = spec.pool.full_share if spec.pool else 0.0
        self.is_filled_by_fault = False
        #: Whether the last write of a disk load has found no room.
        self.lacks_room_for_load = False

    @property
    def free_bytes(self) -> int:
        return self.capacity_bytes - self.allocated_bytes

    @property
    def full_bytes(self) -> int:
        """Allocated size at which it is full. Ceph counts its share of the remaining disks."""
        present_bytes = self.capacity_bytes - self.gone_bytes
        return self.gone_bytes + round((self._full_share or 1.0) * present_bytes)

    @property
    def stops_writes(self) -> bool:
        """Whether it is too full for any write, even of blocks that have their space."""
        return bool(self._full_share) and self.allocated_bytes >= self.full_bytes

    @property
    def full(self) -> bool:
        """True if no byte is free, or if there is still no room for a write that was refused."""
        least_bytes = 1 if self._refused_bytes == _NONE_REFUSED else self._refused_bytes
        return self.free_bytes < least_bytes or self.stops_writes

    @property
    def has_filled_up(self) -> bool:
        """Whether it has run out of space, so that no guest with a growing volume can go on.

        One that has been full since the launch counts only while something asks it for space.
        """
        is_asked = self._refused_bytes != _NONE_REFUSED or self.lacks_room_for_load
        is_asked |= self.stops_writes
        return self.full and (is_asked or self.is_filled_by_fault or not self._is_full_at_launch)

    def take(self, size_bytes: int, *, waits: bool = True) -> None:
        """Allocate (negative: give back) space. Raises ``DatastoreFull``.

        ``waits`` is false if nobody repeats the write when there is room.
        """
        if self.allocated_bytes + size_bytes > self.capacity_bytes and size_bytes > 0:
            if waits:
                self._refused_bytes = min(self._refused_bytes, size_bytes)
            raise DatastoreFull(
                f"datastore {self.name} is full: {format_size(max(0, self.free_bytes))} of "
                f"{format_size(self.capacity_bytes)} is free, but {format_size(size_bytes)} is "
                "needed; expand it, or delete VMs that use it"
            )
        self.allocated_bytes += size_bytes
        if self._refused_bytes != _NONE_REFUSED and not self.full:
            self._refused_bytes = _NONE_REFUSED

    def check_room(self, size_bytes: int) -> None:
        """Raise ``DatastoreFull`` unless that much is free."""
        self.take(size_bytes, waits=False)
        self.take(-size_bytes)

    def release_other(self, wanted_bytes: int) -> int:
        """Give up other data, which volumes count from now on; return how much there was."""
        size_bytes = min(wanted_bytes, self.other_bytes)
        self.other_bytes -= size_bytes
        self.allocated_bytes -= size_bytes
        return size_bytes

    def reserve(self, size_bytes: int) -> None:
        """Allocate (negative: give back) space for volumes on their way here."""
        self.take(size_bytes, waits=False)
        self.reserved_bytes += size_bytes

    def book_copy(self, size_bytes: int) -> None:
        """Allocate (negative: give back) the space of a copy that exists, even if it is lacking."""
        self.allocated_bytes += size_bytes
        self.copied_bytes += size_bytes
        self.take(0)

    def grow(self, capacity_bytes: int) -> None:
        """Take a new capacity. A write that was refused, and fits now, is forgotten."""
        self._is_full_at_launch &= capacity_bytes == self.capacity_bytes
        self.capacity_bytes = capacity_bytes
        self.take(0)

    def fill(self, share: float) -> None:
        """Allocate a ballast so that ``share`` of the capacity is in use; 0 removes it.

        It replaces an existing ballast.
        """
        self.take(-self.ballast_bytes)
        wanted_bytes = round(share * self.capacity_bytes) - self.allocated_bytes
        self.ballast_bytes = max(0, wanted_bytes)
        self.take(self.ballast_bytes)
        self.is_filled_by_fault = share >= 1.0

    def do_without(self, size_bytes: int) -> None:
        """Book the capacity that is gone with hosts, since a datastore never shrinks."""
        size_bytes = min(size_bytes, self.gone_bytes + max(0, self.free_bytes))
        self.take(size_bytes - self.gone_bytes)
        self.gone_bytes = size_bytes

    def use(self) -> DatastoreUse:
        return DatastoreUse(
            self.name,
            self.capacity_bytes,
            self.allocated_bytes,
            self.provisioned_bytes,
            self.volumes,
            self.swap_bytes,
        )
