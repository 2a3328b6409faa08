"""Proof that the invariants detect errors in the protocol of hibernation."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager
from typing import Any

import grpc
import pytest

from cluster.roles.agent.hibernation.hibernating import Hibernation
from cluster.roles.agent.hibernation.memory_image import MemoryImageReader
from cluster.roles.agent.migration.handover import GuestState
from cluster.roles.storage.store import ArrayStore
from cluster.roles.vrm.hibernation import procedure as image_procedure
from cluster.roles.vrm.hibernation.procedure import ImageProcedure
from cluster.roles.vrm.inventory.image_orders import ImageOrder
from cluster.roles.vrm.tasks.table import Table
from cluster.rpc.v1 import images_pb2, storage_pb2
from fusion.storage.memory_images import MemoryImages
from tests.simulated.bugs.replacing import replaced
from tests.support.vms.order_sweep import sweep

Planted = Callable[[], AbstractContextManager[None]]


def takes_without_asking() -> AbstractContextManager[None]:
    """The VRM takes a VM from a silent host without the consent of the array."""

    async def outcome(procedure: Any, order: Any) -> Any:
        while (progress := await procedure._follow(order)) is not None:
            if progress.outcome == image_procedure.pb.IMAGE_ORDER_OUTCOME_DONE:
                return image_procedure._Outcome(image_procedure._End.IN_IMAGE, order.epoch_after)
        barring, _ = procedure.core.inventory.epochs.reserve_epochs(order.vm)
        return image_procedure._Outcome(image_procedure._End.LOST, barring, "its host was lost")

    return replaced(ImageProcedure, "_outcome", lambda true: outcome)


def goes_on_unasked() -> AbstractContextManager[None]:
    """A host without an answer to its commit lets the guest go on."""

    async def commit(hibernation: Any) -> None:
        request = storage_pb2.HandOverRequest(
            host=hibernation.host,
            vm_number=hibernation.vm,
            from_epoch=hibernation._epochs.now,
            to_epoch=hibernation._epochs.image,
        )
        context = hibernation._context
        home = hibernation._copy.volumes[0].array
        try:
            await context.arrays[home].HandOver(request, timeout=1.0)
        except grpc.aio.AioRpcError:
            hibernation._go_on()
            hibernation.progress.fail(hibernation._epochs.now, "the array is not responding")
        else:
            hibernation._drop()

    return replaced(Hibernation, "_commit", lambda true: commit)


def drops_images_at_once() -> AbstractContextManager[None]:
    """An array drops an image as soon as it is valid."""

    def make(true: Any) -> Any:
        return lambda images, epochs: true(images, [(vm, epoch + 1) for vm, epoch in epochs])

    return replaced(MemoryImages, "drop_older", make)


@contextmanager
def resumes_half_an_image() -> Iterator[None]:
    """A waking host does not check that it has all pages."""

    def make(true: Any) -> Any:
        def read(reader: MemoryImageReader, part: images_pb2.MemoryPart) -> None:
            true(reader, part)
            if part.number == 0:
                reader._reader.ram._version[:3] -= 1

        return read

    def guest(reader: MemoryImageReader) -> GuestState:
        assert reader._final is not None
        return GuestState.unpacked(reader._final.guest)

    with (
        replaced(MemoryImageReader, "read", make),
        replaced(MemoryImageReader, "guest", lambda true: guest),
    ):
        yield


def stores_no_orders() -> AbstractContextManager[None]:
    """The VRM sends an order before it has stored its epochs."""

    def make(true: Any) -> Any:
        def put(table: Any, record: object) -> None:
            if not isinstance(record, ImageOrder):
                true(table, record)

        return put

    return replaced(Table, "put", make)


def believes_in_failure() -> AbstractContextManager[None]:
    """The VRM takes an order without an answer for failed, and does not read the epoch."""

    async def outcome(procedure: Any, order: Any) -> Any:
        progress = await procedure._follow(order)
        while progress is not None and not progress.outcome:
            progress = await procedure._follow(order)
        end = image_procedure._End
        if progress is not None and progress.outcome == image_procedure.pb.IMAGE_ORDER_OUTCOME_DONE:
            return image_procedure._Outcome(end.IN_IMAGE, order.epoch_after)
        return image_procedure._Outcome(end.ON_HOST, order.epoch, "it did not respond")

    return replaced(ImageProcedure, "_outcome", lambda true: outcome)


def stores_no_ends() -> AbstractContextManager[None]:
    """An array grants a hand-over before it has stored that."""
    return replaced(ArrayStore, "raise_epochs", lambda true: lambda store, epochs: None)


#: Each bug with an order, a failure, and the message at which that shows the bug.
BUGS: list[tuple[Planted, str, str, int, str]] = [
    (takes_without_asking, "hibernate", "host", 15, "nothing has woken that"),
    (goes_on_unasked, "hibernate", "array cut off", 14, "nothing has woken that"),
    (believes_in_failure, "hibernate", "host cut off", 15, "nothing has woken that"),
    (stores_no_orders, "hibernate", "VRM", 4, "nothing has woken that"),
    (stores_no_ends, "hibernate", "home array", 18, "is at epoch 0 here"),
    (drops_images_at_once, "hibernate", "start", 1, "it has no complete image"),
    (resumes_half_an_image, "wake", "start", 1, "when it paused at its source"),
]


@pytest.mark.planted
@pytest.mark.parametrize(("planted", "order", "failure", "at", "finding"), BUGS)
def test_a_planted_bug_is_found(
    planted: Planted, order: str, failure: str, at: int, finding: str
) -> None:
    with planted():
        swept = sweep(order, failure, at)
    assert finding in swept.problem
