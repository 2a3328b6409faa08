"""Store of an array: versioned, never overwritten, and fatal when it fails."""

from __future__ import annotations

import asyncio
import sqlite3
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

import grpc
import pytest

from cluster.live.actors.stores import LiveStores
from cluster.roles.storage.store import SCHEMA, ArrayStore, Write
from cluster.simulated.time.loop import RunFailed
from fusion.errors import FusionError, NotFound
from fusion.spec import GIB
from fusion.storage.volumes import Disk
from fusion.vms.guest.block_ranges import StoredBlock
from tests.support.storage.array_world import ArrayWorld, running
from tests.support.worlds.virtual_time import allow_handler_errors, in_virtual_time, until


def refuse(_: BaseException) -> None:
    raise AssertionError("no write should have failed")


def opened(folder: Path) -> ArrayStore:
    return ArrayStore.open(LiveStores(folder), "san-1", refuse)


def test_committed_data_is_there_after_opening_the_store_again(tmp_path: Path) -> None:
    store = opened(tmp_path)
    disks = [(1, Disk(0, "ds-1", GIB, thin=True)), (2, Disk(1, "ds-2", 2 * GIB, thin=False))]
    with store.transaction():
        store.add_volumes(disks)
        store.raise_epochs([(1, 3), (1, 4), (7, 1)])
        store.write(
            [
                Write(
                    1,
                    0,
                    1,
                    [
                        StoredBlock(4096, 10, b"b"),
                        StoredBlock(0, 20, b"a"),
                        StoredBlock(0, 30, b""),
                    ],
                )
            ]
        )
    store.close()
    again = opened(tmp_path)
    assert again.volumes() == disks
    assert again.epochs() == [(1, 4), (7, 1)]
    assert sorted(again.content.sizes()) == [((1, 0), 0, 30, 1), ((1, 0), 4096, 10, 1)]
    assert again.blocks(1, 0, 0, 9) == [StoredBlock(0, 30, b""), StoredBlock(4096, 10, b"b")]
    assert again.blocks(1, 0, 0, 1) == [StoredBlock(0, 30, b"")]
    assert again.data(1, 0, 0) == b""


def test_a_single_block_is_committed(tmp_path: Path) -> None:
    store = opened(tmp_path)
    with store.transaction():
        store.write([Write(1, 0, 1, [StoredBlock(0, 20, b"a")])])
    store.close()
    assert opened(tmp_path).blocks(1, 0, 0, 9) == [StoredBlock(0, 20, b"a")]


def test_a_transaction_reads_its_own_writes_and_reverts_them_if_it_fails(
    tmp_path: Path,
) -> None:
    failures: list[BaseException] = []
    store = ArrayStore.open(LiveStores(tmp_path), "san-1", failures.append)
    with pytest.raises(ZeroDivisionError), store.transaction():
        store.write([Write(1, 0, 1, [StoredBlock(0, 20, b"a")])])
        assert store.blocks(1, 0, 0, 9) == [StoredBlock(0, 20, b"a")]
        store.write([Write(1, 0, 1, [StoredBlock(20, 20, b"b")])])
        _ = 1 // 0
    assert len(failures) == 1
    assert store.blocks(1, 0, 0, 9) == []


def test_a_store_of_a_newer_version_is_refused_and_unchanged(tmp_path: Path) -> None:
    opened(tmp_path).close()
    file = sqlite3.connect(tmp_path / "san-1.sqlite")
    file.execute(f"PRAGMA user_version = {SCHEMA + 1}")
    file.close()
    said = f"has schema {SCHEMA + 1}, but this version only supports up to {SCHEMA};"
    with pytest.raises(FusionError, match=said):
        opened(tmp_path)
    file = sqlite3.connect(tmp_path / "san-1.sqlite")
    assert file.execute("PRAGMA user_version").fetchone() == (SCHEMA + 1,)


def test_a_damaged_store_is_refused_with_a_remedy_and_unchanged(tmp_path: Path) -> None:
    damaged = b"not a database, by any means " * 100
    (tmp_path / "san-1.sqlite").write_bytes(damaged)
    with pytest.raises(FusionError, match=r"store for array san-1 is damaged \(.*\); restore it"):
        opened(tmp_path)
    assert (tmp_path / "san-1.sqlite").read_bytes() == damaged


def test_a_transaction_that_fails_leaves_nothing_and_is_reported(tmp_path: Path) -> None:
    failures: list[BaseException] = []
    store = ArrayStore.open(LiveStores(tmp_path), "san-1", failures.append)
    with pytest.raises(ZeroDivisionError), store.transaction():
        store.raise_epochs([(1, 1)])
        _ = 1 // 0
    assert [type(failure) for failure in failures] == [ZeroDivisionError]
    assert store.epochs() == []
    with store.transaction():
        store.raise_epochs([(1, 2)])
    assert store.epochs() == [(1, 2)]


def test_an_array_without_one_of_its_datastores_does_not_start() -> None:
    async def scenario() -> None:
        async with running() as world:
            await world.create(1, GIB, datastore="ds-2")
            world.spec = replace(world.spec, datastores=world.spec.datastores[:1])
            await world.restart()

    with pytest.raises(RunFailed, match="san-1 ended by itself") as crash:
        in_virtual_time(scenario())
    assert isinstance(crash.value.__cause__, NotFound)
    assert "on datastore 'ds-2', which array san-1 no longer has" in str(crash.value.__cause__)


async def creating(world: ArrayWorld) -> None:
    await world.create(2, GIB)


async def fencing(world: ArrayWorld) -> None:
    await world.fence(1, 2)


async def opening(world: ArrayWorld) -> None:
    await world.open({1: 2})


async def writing(world: ArrayWorld) -> None:
    await world.write(1, 1, (0, b"x"))


@pytest.mark.parametrize(
    ("table", "operation"),
    [("volumes", creating), ("locks", fencing), ("locks", opening), ("blocks", writing)],
)
def test_an_array_whose_store_fails_crashes_and_acknowledges_nothing(
    table: str, operation: Callable[[ArrayWorld], Awaitable[None]]
) -> None:
    acknowledged: list[str] = []

    async def scenario() -> None:
        async with running() as world:
            await world.create(1, GIB)
            await world.open({1: 1})
            (store,) = world.process.stores._opened
            allow_handler_errors(asyncio.get_running_loop())
            store.execute(f"DROP TABLE {table}")
            with suppress(grpc.aio.AioRpcError):
                await operation(world)
                acknowledged.append(table)
            await until(lambda: False, "the array's crash")

    with pytest.raises(RunFailed) as crash:
        in_virtual_time(scenario())
    assert "no such table" in repr(crash.value.__cause__)
    assert not acknowledged
