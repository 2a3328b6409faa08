"""Writes that fail on a full disk: what callers get, and what stays in the stores."""

from __future__ import annotations

import errno
import sqlite3
from collections.abc import AsyncIterator, Awaitable
from contextlib import closing, nullcontext
from pathlib import Path
from typing import Any

import grpc
import pytest

from cluster.live.actors.stores import LiveStores
from cluster.roles.active_standby.term_store import TermStore
from cluster.roles.active_standby.witness import WitnessService
from cluster.roles.storage.vrm_generation import VrmGeneration
from cluster.roles.storage.write_batch import WriteBatch
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.rpc.callers import generation_metadata
from cluster.rpc.errors import streaming, unary, unary_with_context
from cluster.rpc.v1.replicas_pb2 import ChangeTermRequest
from cluster.simulated.world.stores import MemoryDisk, SimulatedStores
from tests.support.worlds.virtual_time import in_virtual_time

UNAVAILABLE = grpc.StatusCode.UNAVAILABLE
INSERT, LARGE = "INSERT INTO notes VALUES (?)", "x" * 100_000


class Aborted(Exception):
    """End of a call, with its status and details."""


class Context:
    """Context of a call from the second generation of the VRM."""

    async def abort(self, code: grpc.StatusCode, details: str, _metadata: object = ()) -> None:
        raise Aborted(code, details)

    def invocation_metadata(self) -> object:
        return generation_metadata(2)


def status(call: Awaitable[object]) -> tuple[Any, ...]:
    async def ended() -> tuple[Any, ...]:
        try:
            await call
        except Aborted as aborted:
            return aborted.args
        return grpc.StatusCode.OK, ""

    return in_virtual_time(ended())


@pytest.mark.parametrize("kind", [unary, unary_with_context, streaming])
def test_a_failed_write_is_a_status_and_a_defect_is_not(kind: Any) -> None:
    async def fail(_: object, error: Exception, *__: object) -> None:
        raise error

    async def stream(*arguments: Any) -> AsyncIterator[None]:
        yield await fail(*arguments)

    def call(error: Exception) -> Any:
        if kind is streaming:
            return anext(kind(stream)(None, error, Context()))
        return kind(fail)(None, error, Context())

    full = OSError(errno.ENOSPC, "No space")
    assert status(call(full)) == (UNAVAILABLE, "cannot write to the disk (No space)")
    with pytest.raises(sqlite3.OperationalError):
        status(call(sqlite3.OperationalError("no such table")))


def test_the_witness_grants_a_term_only_when_there_is_room() -> None:
    stores = SimulatedStores(MemoryDisk())
    with closing(TermStore.open(stores)) as store:
        witness = WitnessService(store.write)
        request = ChangeTermRequest(pair="vrm", holder="vrm-1", alone=True)
        stores.set_full(True)
        assert status(witness.Change(request, Context()))[0] is UNAVAILABLE
        assert (witness.terms["vrm"].number, store.read()) == (0, {})
        stores.set_full(False)
        assert status(witness.Change(request, Context()))[0] is grpc.StatusCode.OK
        assert witness.terms["vrm"].number == store.read()["vrm"].number == 1


def test_a_new_vrm_is_served_only_when_its_generation_is_stored() -> None:
    stores = SimulatedStores(MemoryDisk())
    with closing(VrmGeneration.open(stores, "san-1")) as generation:
        stores.set_full(True)
        assert [status(generation._accept(Context()))[0] for _ in range(2)] == [UNAVAILABLE] * 2
        stores.set_full(False)
        assert status(generation._accept(Context()))[0] is grpc.StatusCode.OK


@pytest.mark.parametrize("writer", ["vrm", "vrm-transaction", "array"])
def test_nothing_is_stored_after_a_write_that_did_not_fit(writer: str, tmp_path: Path) -> None:
    failures: list[BaseException] = []

    def write(store: VrmStore, text: str) -> None:
        if writer == "array":
            batch = WriteBatch(store.connection, failures.append)
            with batch:
                batch.add(INSERT, [(text,)])
        else:
            with nullcontext() if writer == "vrm" else store.transaction():
                store.write(INSERT, (text,))

    with closing(VrmStore.open(LiveStores(tmp_path), failures.append)) as store:
        store.write("CREATE TABLE notes (text TEXT)")
        store.read("PRAGMA max_page_count = 1")  # no more pages than it has
        write(store, "before")
        with pytest.raises(sqlite3.OperationalError) as raised:
            write(store, LARGE)
        assert raised.value.sqlite_errorcode == sqlite3.SQLITE_FULL
        assert failures[0] is raised.value
        with pytest.raises(sqlite3.OperationalError):
            write(store, "after")
    with closing(VrmStore.open(LiveStores(tmp_path), failures.append)) as store:
        write(store, LARGE)
        assert store.read("SELECT text FROM notes") == [("before",), (LARGE,)]
