"""Epochs and attachments by which the controllers of an array admit requests."""

from __future__ import annotations

import numpy as np
import pytest

from cluster.roles.storage.controller import Controller
from cluster.roles.storage.store import ArrayStore, Write
from cluster.roles.storage.volume_controller import VolumeController
from cluster.roles.storage.write_order import Sender
from cluster.simulated.world.stores import MemoryDisk, SimulatedStores
from fusion.base.volume_id import VolumeId
from fusion.errors import FusionError, InvalidInput, Refused, ReservationConflict
from fusion.spec import GIB, ArraySpec, DatastoreSpec
from fusion.storage.attachments import Attachment
from fusion.storage.reservations import Action, ReservationCommand, ReservationType
from fusion.storage.volumes import Disk
from fusion.vms.guest.block_ranges import StoredBlock

SAN = ArraySpec("san-1", (DatastoreSpec("ds-1", 100 * GIB),))
DISK = Disk(0, "ds-1", GIB, thin=False)
DATA, OTHER = VolumeId(900), VolumeId(901)
BLOCK = StoredBlock(0, 4, b"data")
FIRST = Attachment(DATA, vm_number=1, place=1, number=1)

alone_or_shared = pytest.mark.parametrize("way", ["attach", "join"])


class Array:
    """Controllers over a store in memory, with the volume ``DATA`` that no VM has."""

    def __init__(self) -> None:
        stores = SimulatedStores(MemoryDisk())
        self.store = ArrayStore.open(stores, SAN.name, lambda error: pytest.fail(repr(error)))
        self.restart()
        self.volumes.create(DATA, DISK)

    def restart(self) -> None:
        self.controller = Controller(SAN, 10.0, 0.0, self.store)
        self.controller.load()
        self.volumes = VolumeController(self.controller, self.store)

    def give(self, way: str, wanted: Attachment = FIRST, epoch: int = 3) -> None:
        getattr(self.volumes, way)(wanted, epoch, 0.0)

    def fence(self, epoch: int) -> None:
        self.controller.fence(np.array([1]), np.array([epoch]), 0.0)

    def opens(self, epoch: int = 3) -> bool:
        return not len(self.controller.claim(np.array([1]), np.array([epoch]), 0.0).barred)

    def write(self, epoch: int = 3, attachment: int = 1) -> None:
        with self.store.transaction():
            try:
                return self.controller.write(Write(1, 1, epoch, [BLOCK], attachment))
            except FusionError as error:  # within a transaction it would count as a failed store
                refusal = error
        raise refusal

    def read(self, epoch: int = 3, attachment: int = 1) -> list[StoredBlock]:
        return self.controller.read(1, 1, epoch, 0, 10, attachment=attachment)


@pytest.fixture
def array() -> Array:
    return Array()


@alone_or_shared
def test_a_barred_epoch_gets_no_volume(array: Array, way: str) -> None:
    array.fence(3)
    with pytest.raises(Refused):
        array.give(way, epoch=2)
    assert not array.opens()
    array.give(way, epoch=3)
    assert array.opens()


@alone_or_shared
def test_an_attachment_at_a_later_epoch_bars_the_earlier_durably(array: Array, way: str) -> None:
    array.fence(2)
    array.give(way)
    array.give(way)  # the request is repeated
    array.restart()
    assert (array.opens(2), array.opens(3)) == (False, True)


@alone_or_shared
@pytest.mark.parametrize(("epoch", "attachment"), [(2, 1), (4, 1), (3, 0), (3, 2)])
def test_only_the_present_epoch_and_attachment_write_and_read(
    array: Array, way: str, epoch: int, attachment: int
) -> None:
    array.give(way)
    for request in (array.write, array.read):
        with pytest.raises(Refused):
            request(epoch, attachment)
    assert (array.read(), array.controller.refused) == ([], 2)
    array.write()
    assert array.read() == [BLOCK]


def test_a_barred_write_is_left_out_of_a_batch(array: Array) -> None:
    array.give("attach")
    late = Write(1, 1, 2, [StoredBlock(0, 4, b"late")], 1)
    with array.store.transaction():
        assert array.controller.write_each([Write(1, 1, 3, [BLOCK], 1), late]) == [1]
    assert array.read() == [BLOCK]


@pytest.mark.parametrize("kind", [ReservationType.WRITE_EXCLUSIVE, ReservationType.EXCLUSIVE])
def test_a_reservation_keeps_other_vms_out(array: Array, kind: ReservationType) -> None:
    array.give("join")
    array.give("join", Attachment(DATA, 2, 1, 2))
    commands = ReservationCommand(Action.REGISTER, 7), ReservationCommand(Action.RESERVE, 7, kind)
    with array.store.transaction():
        for order, command in enumerate(commands, 1):
            array.controller.shared.reserve(Sender(2, 1, 3, 2, order), command)
    with pytest.raises(ReservationConflict):
        array.write()
    if kind is ReservationType.EXCLUSIVE:
        with pytest.raises(ReservationConflict):
            array.read()
    else:
        assert array.read() == []


@alone_or_shared
def test_a_volume_in_use_is_neither_deleted_nor_given_away(array: Array, way: str) -> None:
    array.give(way)
    with pytest.raises(Refused):
        array.volumes.delete(DATA)
    with pytest.raises(Refused):
        array.give("attach", Attachment(DATA, 2, 1, 5))
    array.write()
    assert array.read() == [BLOCK]


def test_a_shared_volume_is_not_released_to_another_array(array: Array) -> None:
    array.give("join")
    with pytest.raises(Refused):
        array.volumes.release(DATA, 5)


@pytest.mark.parametrize("volume", [DATA, OTHER], ids=["created", "not-yet-created"])
def test_a_late_request_does_not_create_a_deleted_volume(array: Array, volume: VolumeId) -> None:
    array.volumes.delete(volume)
    for _ in range(2):
        with pytest.raises(Refused):
            array.volumes.create(volume, DISK)
        assert volume not in [each.id for each in array.volumes.all()]
        array.restart()


@pytest.mark.parametrize("volume", [VolumeId(0), VolumeId(5, 1)])
def test_a_volume_of_a_vm_is_not_created_alone(array: Array, volume: VolumeId) -> None:
    with pytest.raises(InvalidInput):
        array.volumes.create(volume, DISK)


def test_only_the_number_of_the_present_attachment_ends_it(array: Array) -> None:
    array.give("attach", FIRST._replace(number=2))
    array.volumes.detach(DATA, 1)
    with pytest.raises(Refused):
        array.volumes.detach(DATA, 3)
    assert array.opens()
    array.volumes.detach(DATA, 2)
    assert not array.opens()


def test_an_attachment_that_ended_before_it_began_is_refused(array: Array) -> None:
    array.volumes.detach(DATA, 1)
    with pytest.raises(Refused):
        array.give("attach")


@alone_or_shared
def test_a_vm_gets_leases_while_it_has_any_volume(array: Array, way: str) -> None:
    array.volumes.create(OTHER, DISK)
    array.give("attach")
    array.give(way, Attachment(OTHER, 1, 2, 2))
    array.volumes.detach(DATA, 1)
    assert array.opens()
    array.controller.delete([1])
    assert not array.opens()


def test_a_vm_gets_no_lease_after_its_last_volume_has_moved_away(array: Array) -> None:
    array.give("attach")
    array.volumes.release(DATA, 1)
    assert not array.opens()


def test_only_a_rising_epoch_is_announced(array: Array) -> None:
    raised: list[list[int]] = []
    array.controller.epochs_raised = raised.append
    for epoch in (3, 3, 2):
        array.fence(epoch)
    assert raised == [[1]]


def test_the_largest_offset_of_the_protocol_has_no_blocks(array: Array) -> None:
    array.give("attach")
    array.write()
    assert array.controller.read(1, 1, 3, 2**64 - 1, 10, attachment=1) == []
