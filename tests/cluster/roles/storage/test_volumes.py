"""Volumes that move between VMs, with snapshots, compared with copies; and late requests."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

import numpy as np
import pytest

from cluster.roles.storage.controller import Controller
from cluster.roles.storage.snapshot_controller import CloneOrder
from cluster.roles.storage.store import ArrayStore, Write
from cluster.roles.storage.volume_controller import VolumeController
from cluster.simulated.world.stores import MemoryDisk, SimulatedStores
from fusion.base.seeds import generator
from fusion.base.volume_id import VolumeId
from fusion.errors import DatastoreFull, FusionError, NotFound, Refused
from fusion.spec import GIB, ArraySpec, DatastoreSpec
from fusion.storage.attachments import Attachment
from fusion.storage.volumes import Disk
from fusion.units import MAX_SIZE_BYTES
from fusion.vms.guest.block_ranges import StoredBlock

SPEC = ArraySpec("san-1", (DatastoreSpec("ds-1", GIB), DatastoreSpec("ds-2", GIB)))
SIZE = 1 << 20
BLOCK = 4096


def fail(error: BaseException) -> None:
    raise error


class Array:
    """Controllers of an array on a disk that outlives them."""

    def __init__(self) -> None:
        self._disk = MemoryDisk()
        self._stores = SimulatedStores(self._disk)
        self.restart()

    def restart(self) -> None:
        self._stores.cut()
        self._stores = SimulatedStores(self._disk)
        self.store = ArrayStore.open(self._stores, "san-1", fail)
        self.controller = Controller(SPEC, 9.0, 0.0, self.store)
        self.controller.load()
        self.volumes = VolumeController(self.controller, self.store)

    def attach(self, volume: VolumeId, vm: int, index: int, number: int, epoch: int = 1) -> None:
        self.volumes.attach(Attachment(volume, vm, index, number), epoch, 0.0)

    def write(self, vm: int, index: int, offset: int, data: bytes, attachment: int = 0) -> None:
        blocks = [StoredBlock(offset, BLOCK, data)]
        with self.store.transaction():
            self.controller.write(Write(vm, index, 1, blocks, attachment))

    def read(self, vm: int, index: int, attachment: int = 0) -> dict[int, bytes]:
        blocks = self.controller.read(vm, index, 1, 0, 1000, attachment=attachment)
        return {block.offset: block.data for block in blocks}

    @property
    def allocated_bytes(self) -> int:
        return sum(each.allocated_bytes for each in self.controller.volumes.use())


@pytest.fixture
def array() -> Array:
    """Return an array with a volume for VM 1 and a free one, number 9."""
    array = Array()
    array.controller.create({1: [Disk(0, "ds-1", SIZE, thin=True)]})
    array.controller.fence(np.array([1]), np.array([1]), 0.0)
    array.volumes.create(VolumeId(9), Disk(0, "ds-1", SIZE, thin=True))
    return array


@contextmanager
def unchanged(array: Array, error: type[FusionError], said: str) -> Iterator[None]:
    """Expect a refusal that changes nothing."""
    before = array.controller.volumes.use(), array.volumes.all()
    with pytest.raises(error, match=said):
        yield
    assert (array.controller.volumes.use(), array.volumes.all()) == before


def test_a_detached_volume_keeps_its_data_for_another_vm(array: Array) -> None:
    array.attach(VolumeId(9), 1, 1, number=5)
    array.write(1, 1, 0, b"kept", attachment=5)
    array.volumes.detach(VolumeId(9), 5)
    array.controller.delete([1])
    array.restart()
    array.attach(VolumeId(9), 2, 0, number=6)
    assert array.read(2, 0, attachment=6) == {0: b"kept"}
    assert array.allocated_bytes == BLOCK


def test_only_the_present_attachment_writes(array: Array) -> None:
    array.attach(VolumeId(9), 1, 1, number=5)
    array.volumes.detach(VolumeId(9), 5)
    array.attach(VolumeId(9), 1, 1, number=6)
    with pytest.raises(Refused, match="has attachment 6 here; attachment 5 has ended"):
        array.write(1, 1, 0, b"late", attachment=5)
    array.write(1, 1, 0, b"new", attachment=6)


def test_late_requests_of_ended_attachments_are_refused(array: Array) -> None:
    array.volumes.detach(VolumeId(9), 5)  # it was given up before it arrived
    array.restart()
    with unchanged(array, Refused, "has already reached attachment 5, so 5 is no longer valid"):
        array.attach(VolumeId(9), 1, 1, number=5)
    array.attach(VolumeId(9), 1, 1, number=6)
    array.volumes.detach(VolumeId(9), 5)
    assert array.read(1, 1, attachment=6) == {}


def test_a_barred_epoch_attaches_nothing(array: Array) -> None:
    array.controller.fence(np.array([1]), np.array([4]), 0.0)
    with unchanged(array, Refused, "3 is fenced"):
        array.attach(VolumeId(9), 1, 1, number=5, epoch=3)
    array.attach(VolumeId(9), 1, 1, number=5, epoch=4)


def test_a_deleted_volume_is_not_created_again(array: Array) -> None:
    array.volumes.delete(VolumeId(9))
    array.restart()
    with unchanged(array, Refused, "vol-00000009 was deleted"):
        array.volumes.create(VolumeId(9), Disk(0, "ds-1", SIZE, thin=True))


def test_the_first_volume_of_a_vm_is_deleted_without_its_vm(array: Array) -> None:
    array.controller.create({3: [Disk(0, "ds-1", SIZE, thin=True)]})
    array.volumes.detach(VolumeId(3), 0)
    array.volumes.delete(VolumeId(3))
    array.attach(VolumeId(9), 3, 0, number=6, epoch=0)  # the VM has never run
    array.restart()
    assert array.controller.locks.epoch(3) == 0


def test_wrong_requests_change_nothing(array: Array) -> None:
    with unchanged(array, NotFound, "volume vol-00000008 not found on this array"):
        array.attach(VolumeId(8), 1, 1, number=5)
    with unchanged(array, Refused, "VM i-00000001 already has a volume 0"):
        array.attach(VolumeId(9), 1, 0, number=5)
    array.attach(VolumeId(9), 1, 1, number=5)
    with unchanged(array, Refused, "vol-00000009 is attached to VM i-00000001"):
        array.attach(VolumeId(9), 2, 0, number=6)
    with unchanged(array, Refused, "vol-00000009 is attached to VM i-00000001"):
        array.volumes.delete(VolumeId(9))
    with unchanged(array, Refused, "volumes can only grow"):
        array.volumes.resize(VolumeId(9), SIZE - 1)
    with unchanged(array, FusionError, "can't create a volume"):
        array.volumes.resize(VolumeId(9), MAX_SIZE_BYTES + 1)


def test_a_thick_volume_grows_only_where_there_is_room(array: Array) -> None:
    array.volumes.create(VolumeId(10), Disk(0, "ds-1", SIZE, thin=False))
    array.volumes.resize(VolumeId(10), GIB // 2)
    array.restart()
    assert array.allocated_bytes == GIB // 2
    with unchanged(array, DatastoreFull, "datastore ds-1 is full"):
        array.volumes.resize(VolumeId(10), GIB + 1)


def test_late_requests_for_snapshots_and_content_are_refused(array: Array) -> None:
    contents, volume = array.volumes.contents, VolumeId(9)
    contents.take(volume, 5)
    contents.drop(volume, 5)
    array.restart()
    contents = array.volumes.contents
    with unchanged(array, Refused, "has already reached number 5, so 5 is no longer valid"):
        contents.take(volume, 5)
    for number in (6, 7):
        contents.clear(volume, number)
    for number, said in (
        (6, "has already reached attachment 7, so content for 6 is no longer valid"),
        (7, ""),
    ):
        with unchanged(array, Refused, said) if said else array.store.transaction():
            contents.write(volume, number, [StoredBlock(0, BLOCK, b"new")])
    array.restart()
    array.attach(volume, 1, 1, number=8)
    assert array.read(1, 1, attachment=8) == {0: b"new"}
    with unchanged(array, Refused, "is attached to VM i-00000001"):
        array.volumes.contents.write(volume, 7, [StoredBlock(0, BLOCK, b"late")])


def test_a_volume_that_left_comes_back_only_by_a_new_order(array: Array) -> None:
    volume, disk = VolumeId(1), Disk(0, "ds-2", SIZE, thin=True)
    array.write(1, 0, 0, b"old")
    array.volumes.release(volume, 5)
    array.restart()
    assert array.allocated_bytes == 0
    with unchanged(array, Refused, "or has since been moved away"):
        array.volumes.contents.receive(volume, 5, disk)
    array.volumes.contents.receive(volume, 6, disk)
    array.restart()
    array.attach(volume, 1, 0, number=7)
    assert array.read(1, 0, attachment=7) == {}


def test_a_linked_clone_gets_all_of_its_content(array: Array) -> None:
    for offset, data in ((0, b"a"), (BLOCK, b"b"), (2 * BLOCK, b"c")):
        array.write(1, 0, offset, data)
        array.controller.history.take(1, 1, 5 + offset // BLOCK)
    order = CloneOrder([2], [1], [0], 1, 7, [], "", linked=True)
    with array.store.transaction():
        array.controller.history.clone(order)
    array.write(2, 0, BLOCK, b"B")
    with array.store.transaction():
        array.volumes.contents.unlink(VolumeId(2))
    array.controller.delete([1])
    array.restart()
    assert array.read(2, 0) == {0: b"a", BLOCK: b"B", 2 * BLOCK: b"c"}
    assert array.allocated_bytes == 3 * BLOCK


#: Operations with their weights.
OPERATIONS = {
    "write": 8,
    "take": 4,
    "drop": 2,
    "revert": 2,
    "attach": 4,
    "detach": 3,
    "create": 2,
    "remove": 1,
    "delete": 0.5,
    "resize": 1,
    "freeze": 4,
    "thaw": 2,
    "move": 2,
}


class Copies:
    """Random operations on volumes, each repeated on dictionaries that are copied as a whole."""

    def __init__(self, seed: int) -> None:
        self.array = Array()
        self.chance = generator(seed, "volumes")
        self.data: dict[VolumeId, dict[int, bytes]] = {}
        self.thick: dict[VolumeId, int] = {}
        self.place: dict[VolumeId, tuple[int, int, int]] = {}  # VM, index, attachment
        self.kept: dict[tuple[int, int], dict[VolumeId, dict[int, bytes]]] = {}
        self.frozen: dict[tuple[VolumeId, int], dict[int, bytes]] = {}  # single volumes
        self.last = 0
        for vm in (1, 2):
            self.add_vm(vm)

    def add_vm(self, vm: int) -> None:
        disks = [Disk(index, "ds-1", SIZE, thin=index == 0) for index in range(2)]
        assert not self.array.controller.create({vm: disks})
        self.array.controller.fence(np.array([vm]), np.array([1]), 0.0)
        for index in range(2):
            self.add(VolumeId(vm, index), thick=index == 1)
            self.place[VolumeId(vm, index)] = vm, index, 0

    def add(self, volume: VolumeId, *, thick: bool) -> None:
        self.data[volume] = {}
        if thick:
            self.thick[volume] = SIZE

    def forget(self, *volumes: VolumeId) -> None:
        for volume in volumes:
            del self.data[volume]
            self.thick.pop(volume, None)
            self.frozen = {key: data for key, data in self.frozen.items() if key[0] != volume}

    def pick(self, among: object) -> object:
        found = sorted(among)  # type: ignore[call-overload]
        return found[int(self.chance.integers(len(found)))] if found else None

    def step(self) -> None:
        weights = np.array(list(OPERATIONS.values()))
        kind = self.chance.choice(list(OPERATIONS), p=weights / weights.sum())
        self.last += 1
        getattr(self, str(kind))()

    def write(self) -> None:
        volume = self.pick(self.place)
        vm, index, attachment = self.place[volume]
        offset, data = BLOCK * int(self.chance.integers(6)), b"%d" % self.last
        self.array.write(vm, index, offset, data, attachment)
        self.data[volume][offset] = data

    def take(self) -> None:
        vm = self.pick({vm for vm, _, _ in self.place.values()})
        self.array.controller.history.take(vm, 1, self.last)
        there = [volume for volume, place in self.place.items() if place[0] == vm]
        self.kept[vm, self.last] = {volume: dict(self.data[volume]) for volume in there}

    def drop(self) -> None:
        key = self.pick(self.kept)
        if key is not None:
            self.array.controller.history.drop(*key)
            del self.kept[key]

    def revert(self) -> None:
        key = self.pick(self.kept)
        if key is not None:
            vm, snapshot = key
            self.array.controller.history.revert(vm, 1, snapshot, 0)
            self.data |= {volume: dict(data) for volume, data in self.kept[key].items()}

    def attach(self) -> None:
        volume = self.pick(self.data.keys() - self.place.keys())
        if volume is not None:
            vm = self.pick({vm for vm, _, _ in self.place.values()})
            taken = {index for owner, index, _ in self.place.values() if owner == vm}
            place = vm, min(set(range(1, 99)) - taken), self.last
            self.array.attach(volume, *place)
            self.place[volume] = place

    def detach(self) -> None:
        volume = self.pick([volume for volume, place in self.place.items() if place[1]])
        if volume is not None:
            self.array.volumes.detach(volume, self.place.pop(volume)[2])
            for pieces in self.kept.values():
                pieces.pop(volume, None)

    def create(self) -> None:
        volume, thick = VolumeId(100 + self.last), bool(self.chance.integers(2))
        self.array.volumes.create(volume, Disk(0, "ds-1", SIZE, thin=not thick))
        self.add(volume, thick=thick)

    def remove(self) -> None:
        volume = self.pick(self.data.keys() - self.place.keys())
        if volume is not None:
            self.array.volumes.delete(volume)
            self.forget(volume)

    def delete(self) -> None:
        vm = self.pick({vm for vm, _, _ in self.place.values()})
        self.array.controller.delete([vm])
        self.forget(*[volume for volume, place in self.place.items() if place[0] == vm])
        self.place = {volume: place for volume, place in self.place.items() if place[0] != vm}
        self.kept = {key: data for key, data in self.kept.items() if key[0] != vm}
        self.add_vm(1000 + self.last)

    def resize(self) -> None:
        volume = self.pick(self.data)
        size = SIZE + BLOCK * self.last
        self.array.volumes.resize(volume, size)
        if volume in self.thick:
            self.thick[volume] = size

    def freeze(self) -> None:
        volume = self.pick(self.data)
        self.array.volumes.contents.take(volume, self.last)
        self.frozen[volume, self.last] = dict(self.data[volume])

    def thaw(self) -> None:
        key = self.pick(self.frozen)
        if key is not None:
            self.array.volumes.contents.drop(*key)
            del self.frozen[key]

    def move(self) -> None:
        where = f"ds-{1 + self.last % 2}"
        with self.array.store.transaction():
            self.array.volumes.contents.move(self.pick(self.data), self.last, where)

    def check(self) -> None:
        for (volume, number), data in self.frozen.items():
            blocks = self.array.volumes.contents.read(volume, number, 0, 99)
            assert {block.offset: block.data for block in blocks} == data
        for volume, (vm, index, attachment) in self.place.items():
            assert self.array.read(vm, index, attachment) == self.data[volume]
        history = self.array.controller.history
        for (vm, snapshot), pieces in self.kept.items():
            if any(pieces.values()):
                found = {
                    VolumeId(layer.vm_number, layer.disk.index): {
                        block.offset: block.data for block in history.read(layer, 0, 99)
                    }
                    for layer in history.snapshots.find(vm, snapshot)
                }
                assert found == pieces
        uses = self.array.volumes.all()
        assert sum(use.allocated_bytes for use in uses) == self.array.allocated_bytes
        assert {use.id for use in uses} == self.data.keys()
        plain = [volume for volume in self.data if volume not in self.thick]
        if not self.kept and not self.frozen:
            needed = BLOCK * sum(len(self.data[volume]) for volume in plain)
            assert self.array.allocated_bytes == needed + sum(self.thick.values())


@pytest.mark.seeds(0)
def test_volumes_and_snapshots_equal_copies(seed: int) -> None:
    copies = Copies(seed)
    for number in range(150):
        copies.step()
        if number % 10 == 9:
            copies.check()
            copies.array.restart()
            copies.check()
