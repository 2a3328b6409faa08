"""Proof that invariants detect errors in the protocol of snapshots with memory.

Each bug leaves out one step of it: the pause, the pages saved first, the wait for everything, the
refusal of old numbers, the order of a restore, or blocks that several children need.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from contextlib import AbstractContextManager
from dataclasses import replace
from typing import Any

import pytest

from cluster.roles.agent.snapshots.taking import SnapshotTaker
from cluster.roles.vrm.snapshots.clients import SnapshotArrays
from cluster.roles.vrm.snapshots.snapshot_log import VmSnapshot
from cluster.roles.vrm.snapshots.snapshots import VmSnapshots
from cluster.roles.vrm.snapshots.taking import SnapshotTaking
from cluster.rpc.v1 import images_pb2, images_pb2_grpc
from cluster.runtime.network import Plane
from fusion.hosts.memory.ram import PageBatch
from fusion.hosts.memory.saving import SavedMemory
from fusion.spec import Durability
from fusion.storage import layers
from fusion.storage.locks import Locks
from fusion.storage.snapshots import Snapshots
from tests.simulated.bugs.replacing import replaced
from tests.simulated.snapshots.test_memory_snapshots import served
from tests.simulated.snapshots.test_snapshots import Orders, change, kill_vrm
from tests.support.worlds.site import Site


def resumes_too_early() -> AbstractContextManager[None]:
    """The guest goes on before the arrays have their pieces."""

    def make(true: Any) -> Any:
        async def take_pieces(taker: Any, copy: Any, snapshot: int) -> Any:
            taker.go_on(copy)
            await taker._context.clock.sleep(0.1)
            return await true(taker, copy, snapshot)

        return take_pieces

    return replaced(SnapshotTaker, "take_pieces", make)


def stores_overwritten_pages() -> AbstractContextManager[None]:
    """Pages are stored as they are now, and not as they were in the pause."""

    def make(true: Any) -> Any:
        def take(memory: SavedMemory, pages_at_most: int) -> PageBatch:
            batch = true(memory, pages_at_most)
            return replace(batch, version=batch.version + (memory._written[batch.group] > 0))

        return take

    return replaced(SavedMemory, "take", make)


def waits_for_no_memory() -> AbstractContextManager[None]:
    """The VRM calls a snapshot complete when its volumes are."""

    async def wait(*_: object) -> None:
        return None

    return replaced(SnapshotTaking, "_wait_for_memory", lambda true: wait)


def create(there: Site) -> None:
    Orders(there).done("Create", memory=True)


def accepts_dropped_numbers() -> AbstractContextManager[None]:
    return replaced(Snapshots, "is_dropped", lambda true: lambda *_: False)


def receive_a_late_request(there: Site) -> None:
    """Create and delete a snapshot; then a repetition of the first request arrives."""
    create(there)
    Orders(there).done("Delete")
    array = there.world.arrays["san-1"].facts
    assert array is not None
    request = images_pb2.TakeSnapshotRequest(vm_number=1, epoch=array.epoch(1), snapshot=LATE)

    send(there, lambda stub: stub.TakeSnapshot(request))


def send(there: Site, request: Callable[[Any], Awaitable[object]]) -> None:
    """Send a request about snapshots to the home array."""

    async def sent() -> None:
        channel = there.world.network("operator").channel("san-1", Plane.STORAGE)
        await request(images_pb2_grpc.SnapshotsStub(channel))

    there.world.run(sent())


#: Number of the first snapshot, after the volumes of the VMs.
LATE = 1


def gives_up_restores() -> AbstractContextManager[None]:
    """A restarted VRM does not finish a restore."""

    def resume(snapshots: Any, task: Any) -> None:
        snapshots.core.tasks.fail(task, "the VRM was restarted")

    return replaced(VmSnapshots, "_resume", lambda true: resume)


def restart_the_vrm_during_a_restore(there: Site) -> None:
    create(there)
    Orders(there).ask("Restore")
    there.wait(1.0)
    kill_vrm(there)


def forgets_the_memory() -> AbstractContextManager[None]:
    """The array returns only the volumes, and the VM counts as hibernated."""

    def make(true: Any) -> Any:
        async def revert(
            arrays: SnapshotArrays, array: str, snapshot: VmSnapshot, image_epoch: int = 0
        ) -> None:
            await true(arrays, array, snapshot)

        return revert

    return replaced(SnapshotArrays, "revert", make)


def restore(there: Site) -> None:
    create(there)
    there.end(Orders(there).ask("Restore"))


def accepts_old_epochs() -> AbstractContextManager[None]:
    """Arrays carry out requests of epochs that have ended."""
    return replaced(Locks, "check", lambda true: lambda *_: None)


def receive_a_late_revert(there: Site) -> None:
    """Return a VM to a snapshot; then a repetition arrives, when it has written again."""
    create(there)
    Orders(there).done("Restore")
    there.wait(2.0)
    request = images_pb2.RevertVolumesRequest(vm_number=1, epoch=2, snapshot=LATE)
    send(there, lambda stub: stub.RevertVolumes(request))


def serves_one_child() -> AbstractContextManager[None]:
    """Blocks of a deleted snapshot are freed although several others read them."""

    def make(true: Any) -> Any:
        def prune(layer: Any, changes: Any) -> None:
            offsets = tuple(layer.blocks)
            for offset in offsets:
                layer.blocks.put(offset, 0)
            changes.blocks.append(
                layers.Freed(layer.vm_number, layer.disk.index, layer.place, offsets)
            )

        return prune

    return replaced(layers, "_prune", make)


def delete_with_two_children(there: Site) -> None:
    orders = Orders(there)
    orders.done("Create")
    there.wait(1.0)
    orders.done("Create", "s2")
    change(there, "StopVm")
    orders.done("Restore")
    orders.done("Delete")


@pytest.mark.planted
@pytest.mark.parametrize(
    ("planted", "scenario", "finding"),
    [
        (resumes_too_early, create, "which its memory has not"),
        (stores_overwritten_pages, create, "is incomplete"),
        (waits_for_no_memory, create, "its memory is not complete"),
        (accepts_dropped_numbers, receive_a_late_request, "the VRM has none of that number"),
        (gives_up_restores, restart_the_vrm_during_a_restore, "is still restoring"),
        (forgets_the_memory, restore, "it has no complete image"),
        (accepts_old_epochs, receive_a_late_revert, "is not on the volume"),
        (serves_one_child, delete_with_two_children, "has changed on array"),
    ],
)
@pytest.mark.usefixtures("slow_restores")
def test_a_planted_bug_is_found(
    planted: Callable[[], AbstractContextManager[None]],
    scenario: Callable[[Site], None],
    finding: str,
) -> None:
    with served(Durability.DISK) as there, planted():
        scenario(there)
        there.wait(3.0)
        there.finish()
        assert finding in " ".join(str(found) for found in there.found)
