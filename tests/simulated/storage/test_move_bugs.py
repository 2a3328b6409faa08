"""Proof that the invariants detect each rule of moves that is left out of the product."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import replace
from typing import Any

import pytest

from cluster.roles.agent.volumes.moving import VolumeMove
from cluster.roles.storage.move_service import MoveService
from cluster.roles.vrm.volumes.live_moves import LiveMoves
from cluster.roles.vrm.volumes.move_clients import MoveHomeArrays
from cluster.rpc.v1 import storage_pb2
from cluster.rpc.v1.storage_pb2_grpc import StorageArrayStub
from cluster.runtime.network import Plane
from tests.simulated.bugs.replacing import replaced
from tests.simulated.storage.test_live_moves import served
from tests.simulated.storage.test_volumes import Volumes
from tests.support.storage.moving_volumes import FIRST, ONLY, failing, three_arrays
from tests.support.worlds.site import Site

Planted = Callable[[], AbstractContextManager[None]]


async def nothing(*_: object) -> None: ...


def notes_no_changes() -> AbstractContextManager[None]:
    """The old array notes no writes during the copy."""
    return replaced(MoveService, "_note_writes", lambda _: lambda service, writes: None)


def does_not_drain() -> AbstractContextManager[None]:
    """The host copies the rest while a write of the guest is on its way."""
    return replaced(VolumeMove, "_drain", lambda _: nothing)


@contextmanager
def goes_on_unasked() -> Iterator[None]:
    """A host that gives up lets the guest go on at its old epoch, without asking."""

    async def ask_back(move: VolumeMove, _: Any) -> Any:
        return storage_pb2.HandOverReply(epoch=move._request.epoch_back)

    async def go_on(move: VolumeMove, *_: Any) -> None:
        move._go_on()

    with (
        replaced(VolumeMove, "_ask_back", lambda _: ask_back),
        replaced(VolumeMove, "_continue_at", lambda _: go_on),
    ):
        yield


def fences_at_once() -> AbstractContextManager[None]:
    """HA fences a VM before the outcome of its move is known."""
    return replaced(LiveMoves, "settle", lambda _: nothing)


def assumes_the_old_place() -> AbstractContextManager[None]:
    """The VRM takes the move of a lost VM for given up."""

    async def give_up(_: MoveHomeArrays, vm: Any, order: Any) -> int:
        return order.epoch

    return replaced(MoveHomeArrays, "give_up", lambda _: give_up)


def delayed(there: Site, step: str, delay_s: float) -> AbstractContextManager[None]:
    """Have hosts begin a step of their moves late."""

    def make(true: Any) -> Any:
        async def late(move: VolumeMove) -> Any:
            await there.world.clock.sleep(delay_s)
            return await true(move)

        return late

    return replaced(VolumeMove, step, make)


def move_while_writing(there: Site, volumes: Volumes) -> None:
    with delayed(there, "_prepare_pause", 0.3):
        volumes.done("Migrate", volume=ONLY, datastore="ds-3")


def move_during_a_slow_write(there: Site, volumes: Volumes) -> None:
    """Have a write of the guest arrive after the last round has read the volume."""
    host, world = there.vms()["solo"].host, there.world
    link = host, "san-1", Plane.STORAGE
    usual = world.wires.quality(*link)

    def make(true: Any) -> Any:
        async def copy_rest(move: VolumeMove) -> str:
            world.wires.shape(*link, replace(usual, latency_s=0.02))
            while not move._context.ledgers.memories.unwritten(host, 2):
                await world.clock.sleep(0.001)
            world.wires.shape(*link, None)
            return await true(move)

        return copy_rest

    with replaced(VolumeMove, "_copy_rest", make), delayed(there, "_hand_over", 0.03):
        volumes.done("Migrate", volume=ONLY, datastore="ds-3")


def lose_the_host_unreported(there: Site, volumes: Volumes) -> None:
    """Let the guest write at the new place, and its host die before the VRM has the outcome."""
    host = there.vms()["web"].host
    with failing(there, "copy", host, ["cut vrm"]):
        task = volumes.ask("Migrate", volume=FIRST, datastore="ds-3")
        there.wait(2.0)
        there.world.kill_host(host)
    there.end(task)


def delay_the_hand_over(there: Site, volumes: Volumes) -> None:
    """Do the same with a request for the new epoch that arrives long after its time limit."""
    world, host = there.world, there.vms()["web"].host
    link, usual = (host, "san-1", Plane.STORAGE), world.wires.quality(host, "san-1", Plane.STORAGE)

    async def deliver(order: Any) -> None:
        await world.clock.sleep(1.0)
        late = storage_pb2.HandOverRequest(
            vm_number=1, from_epoch=order.epoch, to_epoch=order.epoch_moved
        )
        channel = world.network("operator").channel("san-1", Plane.STORAGE)
        await StorageArrayStub(channel).HandOver(late, timeout=1.0)

    def make(true: Any) -> Any:
        async def hand_over(move: VolumeMove) -> Any:
            world.wires.shape(*link, replace(usual, loss=1.0))
            world.clock.call_later(0.01, lambda: world.wires.shape(*link, None))
            world.spawn(deliver(move._request))
            return await true(move)

        return hand_over

    with replaced(VolumeMove, "_hand_over", make):
        lose_the_host_unreported(there, volumes)


@pytest.mark.planted
@pytest.mark.parametrize(
    ("bug", "course", "invariant"),
    [
        (notes_no_changes, move_while_writing, "moved volumes keep their entries"),
        (does_not_drain, move_during_a_slow_write, "moved volumes keep their entries"),
        (goes_on_unasked, delay_the_hand_over, "moved volumes keep their entries"),
        (fences_at_once, lose_the_host_unreported, "durable entries are never lost"),
        (assumes_the_old_place, lose_the_host_unreported, "durable entries are never lost"),
    ],
)
def test_a_planted_bug_is_found(
    bug: Planted, course: Callable[[Site, Volumes], None], invariant: str
) -> None:
    for planted, expected in ((nullcontext, False), (bug, True)):
        with planted(), served(three_arrays(0.1, size_bytes=2 << 20)) as (there, volumes):
            course(there, volumes)
            there.until(there.all_run, "the VMs to run")
            found = {each.invariant for each in there.finish()}
            assert (invariant in found) if expected else not found, there.found
