"""Volumes and their space: thick ones allocate it at once, thin ones as they are written."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import ClassVar

from fusion.base.volume_id import VolumeId
from fusion.errors import DatastoreFull, InvalidInput, NotFound, Refused
from fusion.spec import DatastoreSpec
from fusion.storage.blocks import Blocks
from fusion.storage.datastores import Datastore, DatastoreUse
from fusion.storage.layers import Freed, Layer, allocated_bytes, write_over
from fusion.units import MAX_SIZE_BYTES, format_size
from fusion.vms.states import vm_id


@dataclass(frozen=True, slots=True)
class Disk:
    """Requested volume, the ``index``-th of its VM."""

    index: int
    datastore: str
    size_bytes: int
    thin: bool
    #: Data that it begins with; see ``Volume.data_bytes``.
    data_bytes: int = field(default=0, compare=False)


@dataclass(slots=True, eq=False)
class Volume:
    """Virtual disk, with the blocks written since its last snapshot.

    The others are in ``parent``. ``number`` and ``place`` are those of a layer; both are 0 for a
    volume that never had another one. Blocks are stored under its identity, ``vm_number`` and
    ``disk.index``, wherever it is attached: to the VM ``owner`` (0: none), as its volume ``index``,
    by the attachment of that number.
    """

    vm_number: int
    disk: Disk
    datastore: Datastore
    blocks: Blocks = field(default_factory=Blocks)
    number: int = 0
    place: int = 0
    parent: Layer | None = None
    owner: int = field(init=False)
    index: int = field(init=False)
    attachment: int = 0
    #: Bytes that its disk load has written since ``parent``, at most its size. They have no blocks.
    changed_bytes: int = 0
    #: Those of them that take space, because a snapshot keeps the former content.
    grown_bytes: int = 0
    #: Data without blocks: from ``used``, from the source of a copy, or from its disk load.
    data_bytes: int = field(init=False)
    copy_bytes: ClassVar[int] = 0  # as in ``Layer``

    def __post_init__(self) -> None:
        self.owner, self.index = self.vm_number, self.disk.index
        self.data_bytes = self.disk.data_bytes

    @property
    def thin_data_bytes(self) -> int:
        """Space that its data takes. A thick volume has that anyway."""
        return self.data_bytes if self.disk.thin else 0

    def set_data(self, size_bytes: int) -> None:
        """Have that much data, at most its size. Raises ``DatastoreFull``."""
        size_bytes = min(size_bytes, self.disk.size_bytes)
        if self.disk.thin:
            self.datastore.take(size_bytes - self.data_bytes, waits=False)
        self.data_bytes = size_bytes

    @property
    def id(self) -> VolumeId:
        return VolumeId(self.vm_number, self.disk.index)

    def write(self, sizes: Mapping[int, int]) -> Sequence[Freed]:
        """Record blocks, given as sizes by offset: all of them, or none.

        An existing block is replaced and takes only the difference. Returns the blocks of deleted
        snapshots that nothing needs from now on. Raises ``InvalidInput`` for a block beyond the
        end, and ``DatastoreFull``.
        """
        end, growth_bytes = self.disk.size_bytes, 0
        for offset, size_bytes in sizes.items():
            if offset + size_bytes > end:
                raise InvalidInput(
                    f"volume {self.index} of VM {vm_id(self.owner)} is {end} bytes; a block of "
                    f"{size_bytes} bytes at {offset} runs past the end"
                )
            growth_bytes += size_bytes - self.blocks.size_at(offset)
        if self.parent is not None:
            return write_over(self, sizes, growth_bytes)
        if self.disk.thin:
            self.datastore.take(growth_bytes)
        for offset, size_bytes in sizes.items():
            self.blocks.put(offset, size_bytes)
        return ()

    @property
    def allocated_bytes(self) -> int:
        return allocated_bytes(self)

    @property
    def grows(self) -> bool:
        """Whether writes take space: it is thin, has a snapshot, or is a linked clone."""
        return self.disk.thin or self.parent is not None


class Volumes:
    """Volumes of an array, by VM and index, and its datastores.

    ``moved`` has those that were attached or detached since their creation, by identity. A shared
    volume has no owner; ``shares`` has it by the index that it has in each of its VMs.
    """

    def __init__(self, array: str, datastores: Iterable[DatastoreSpec]) -> None:
        self._array = array
        self.datastores: tuple[Datastore, ...] = ()
        self._datastore: dict[str, Datastore] = {}
        self.lay_out(datastores)
        self._of_vm: dict[int, dict[int, Volume]] = {}
        self.moved: dict[VolumeId, Volume] = {}
        self.shares: dict[int, dict[int, Volume]] = {}
        #: Rises whenever a volume comes, goes, or gets another VM or datastore.
        self.changes = 0
        #: Volumes that came to a datastore or left it, in order; only after ``track_places``.
        self._places_changed: dict[tuple[str, VolumeId], None] | None = None

    def track_places(self) -> dict[tuple[str, VolumeId], None]:
        """Return an ordered set that gets each volume which comes to a datastore or leaves it, with
        that datastore. The one caller empties it.
        """
        self._places_changed = {}
        return self._places_changed

    def note_place(self, volume: Volume) -> None:
        """Record that a volume has come to its datastore, or is about to leave it."""
        self.changes += 1
        if self._places_changed is not None:
            self._places_changed[volume.disk.datastore, volume.id] = None

    def lay_out(self, datastores: Iterable[DatastoreSpec]) -> None:
        """Have exactly these datastores; those that go must be empty, and none may shrink."""
        present = {}
        for spec in datastores:
            present[spec.name] = self._datastore.get(spec.name) or Datastore(spec)
            present[spec.name].grow(spec.capacity_bytes)
        self._datastore, self.datastores = present, tuple(present.values())

    def __contains__(self, vm_number: int) -> bool:
        return vm_number in self._of_vm

    def __iter__(self) -> Iterator[int]:
        """Iterate over the numbers of the VMs that have volumes here."""
        return iter(self._of_vm)

    def get(self, vm_number: int, index: int) -> Volume | None:
        own = self._of_vm.get(vm_number, {}).get(index)
        return own or self.shares.get(vm_number, {}).get(index)

    def datastore(self, name: str) -> Datastore:
        """Return a datastore. Raises ``InvalidInput``."""
        if name not in self._datastore:
            raise InvalidInput(
                f"datastore {name!r} not found on array {self._array}; it has "
                f"{', '.join(self._datastore)}"
            )
        return self._datastore[name]

    def known(self, volume_id: VolumeId) -> Volume | None:
        """Return the volume of that identity, wherever it is attached."""
        if volume_id in self.moved:
            return self.moved[volume_id]
        volume = self.get(*volume_id)
        return volume if volume is not None and volume.id == volume_id else None

    def all(self) -> Iterator[Volume]:
        """Iterate over all volumes; safe in any thread."""
        for of_vm in list(self._of_vm.values()):
            yield from list(of_vm.values())
        yield from [volume for volume in list(self.moved.values()) if not volume.owner]

    def select(self, ids: Sequence[VolumeId]) -> Iterable[Volume]:
        """Return those of ``ids`` that are here, or all volumes if it is empty."""
        return filter(None, map(self.known, ids)) if ids else self.all()

    def of_vm(self, vm_number: int) -> list[Volume]:
        """Return the volumes that a VM has here, in the order of their indexes."""
        found = self._of_vm.get(vm_number, {})
        return [found[index] for index in sorted(found)]

    def attached_to(self, vm_number: int) -> dict[int, Volume]:
        """Return the volumes that a VM has here by index, including shared ones."""
        return self._of_vm.get(vm_number, {}) | self.shares.get(vm_number, {})

    def without_room(self, vm_numbers: Iterable[int]) -> Iterator[tuple[int, int]]:
        """Yield VM number and index of each volume that a full datastore keeps from writing.

        Every real guest writes a little all the time, so it does not matter whether a client does.
        """
        filled = [datastore for datastore in self.datastores if datastore.has_filled_up]
        for vm_number in vm_numbers if filled else ():
            for index, volume in self.attached_to(vm_number).items():
                if volume.datastore in filled and (volume.grows or volume.datastore.stops_writes):
                    yield vm_number, index

    def first_datastore(self, vm_number: int) -> str:
        """Return the datastore of the first volume that a VM has here."""
        return self.of_vm(vm_number)[0].disk.datastore

    def find(self, vm_number: int, index: int) -> Volume:
        """Return a volume. Raises ``NotFound``."""
        try:
            return self._of_vm[vm_number][index]
        except KeyError:
            if shared := self.get(vm_number, index):
                return shared
            absent = f"volume {index} of VM {vm_id(vm_number)} not found on array {self._array}"
            raise NotFound(absent) from None

    def create(self, vm_number: int, disks: Sequence[Disk]) -> list[Disk]:
        """Create volumes of a VM, all or none; return those that did not exist yet.

        Raises ``Refused``, ``InvalidInput`` or ``DatastoreFull``.
        """
        fresh: dict[int, Disk] = {}
        thick_bytes: dict[str, int] = {}
        for disk in disks:
            made = self.known(VolumeId(vm_number, disk.index)) or self.get(vm_number, disk.index)
            there = fresh.get(disk.index) or (made.disk if made else None)
            if there == disk:
                continue
            if there is not None:
                raise Refused(
                    f"volume {disk.index} of VM {vm_id(vm_number)} already exists: "
                    f"{_described(there)}, not {_described(disk)}"
                )
            self._check(disk)
            fresh[disk.index] = disk
            if not disk.thin:
                taken = thick_bytes.get(disk.datastore, 0) + disk.size_bytes
                thick_bytes[disk.datastore] = taken
                self._check_room(self._datastore[disk.datastore], taken)
        for index, disk in fresh.items():
            if disk.thin and disk.data_bytes:
                data_bytes = self._datastore[disk.datastore].release_other(disk.data_bytes)
                fresh[index] = replace(disk, data_bytes=data_bytes)
            self.restore(vm_number, fresh[index])
        return list(fresh.values())

    def _check(self, disk: Disk) -> None:
        self.datastore(disk.datastore)
        if not 0 < disk.size_bytes <= MAX_SIZE_BYTES:
            raise InvalidInput(f"can't create a volume of {disk.size_bytes} bytes")

    def _check_room(self, datastore: Datastore, thick_bytes: int) -> None:
        if thick_bytes > datastore.free_bytes:
            raise DatastoreFull(
                f"datastore {datastore.name} has {format_size(max(0, datastore.free_bytes))} of "
                f"{format_size(datastore.capacity_bytes)} free, not enough for "
                f"{format_size(thick_bytes)} of thick volumes; make them thin or smaller, or "
                "delete VMs that use it"
            )

    def restore(self, vm_number: int, disk: Disk, blocks: Blocks | None = None) -> Volume:
        """Restore a volume with its blocks after a restart, without a check of the space.

        Raises ``NotFound`` if its datastore no longer exists.
        """
        datastore = self._datastore.get(disk.datastore)
        if datastore is None:
            raise NotFound(
                f"volume {disk.index} of VM {vm_id(vm_number)} is on datastore "
                f"{disk.datastore!r}, which array {self._array} no longer has"
            )
        volume = Volume(vm_number, disk, datastore, blocks or Blocks())
        self._of_vm.setdefault(vm_number, {})[disk.index] = volume
        self._count(volume)
        return volume

    def receive(self, volume_id: VolumeId, disk: Disk, number: int) -> Volume:
        """Add a volume that comes from another array, and that no VM has yet.

        Raises ``InvalidInput`` or ``DatastoreFull``.
        """
        self._check(disk)
        datastore = self._datastore[disk.datastore]
        if not disk.thin:
            self._check_room(datastore, disk.size_bytes)
        elif disk.data_bytes:
            datastore.check_room(disk.data_bytes)
        volume = Volume(volume_id.number, disk, datastore)
        volume.owner, volume.index, volume.attachment = 0, 0, number
        self.moved[volume_id] = volume
        self._count(volume)
        return volume

    def delete(self, vm_number: int) -> None:
        """Delete all volumes of a VM, if it has any, and free their space."""
        for volume in self._of_vm.pop(vm_number, {}).values():
            self._remove(volume)

    def delete_free(self, volume: Volume) -> None:
        """Delete a volume that is attached to no VM, and free its space."""
        self._remove(volume)

    def _count(self, volume: Volume) -> None:
        """Add a volume to the use of its datastore."""
        self.note_place(volume)
        volume.datastore.volumes += 1
        volume.datastore.provisioned_bytes += volume.disk.size_bytes
        volume.datastore.allocated_bytes += volume.allocated_bytes + volume.thin_data_bytes

    def _remove(self, volume: Volume) -> None:
        self.note_place(volume)
        self.moved.pop(volume.id, None)
        volume.datastore.volumes -= 1
        volume.datastore.provisioned_bytes -= volume.disk.size_bytes
        volume.datastore.take(-volume.allocated_bytes - volume.thin_data_bytes)

    def place(self, volume: Volume, owner: int, index: int, attachment: int) -> None:
        """Make a volume the ``index``-th of the VM ``owner``, or of none if that is 0."""
        self.changes += 1
        before = self._of_vm.get(volume.owner, {})
        if before.get(volume.index) is volume:
            del before[volume.index]
            if not before:
                del self._of_vm[volume.owner]
        volume.owner, volume.index, volume.attachment = owner, index, attachment
        self.moved[volume.id] = volume
        if owner:
            self._of_vm.setdefault(owner, {})[index] = volume

    def place_all(self, places: Iterable[tuple[VolumeId, int, int, int]]) -> None:
        """Restore the attachments of volumes, which may have exchanged their places."""
        moved = [(self.find(*volume_id), where) for volume_id, *where in places]
        for volume, where in moved:
            self.place(volume, *where)

    def fill(self, datastore: str, share: float) -> None:
        """Fill a datastore to ``share`` of its capacity with a ballast; see ``Datastore.fill``.

        Raises ``NotFound``.
        """
        if datastore not in self._datastore:
            raise NotFound(f"datastore {datastore!r} not found on array {self._array}")
        self._datastore[datastore].fill(share)

    def use(self, names: Sequence[str] = ()) -> tuple[DatastoreUse, ...]:
        """Return the use of all datastores, or of those among ``names``."""
        found = filter(None, map(self._datastore.get, names)) if names else self.datastores
        return tuple(datastore.use() for datastore in found)


def _described(disk: Disk) -> str:
    kind = "thin" if disk.thin else "thick"
    return f"{kind}, {format_size(disk.size_bytes)} on {disk.datastore}"
