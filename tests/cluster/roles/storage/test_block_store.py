"""Blocks in the store of an array: folding changes nothing that can be read, and saves the room."""

from __future__ import annotations

import sqlite3
from itertools import islice

import numpy as np
import pytest

from cluster.roles.storage import block_store
from cluster.roles.storage.block_store import BlockStore, Where
from cluster.roles.storage.store import STEPS, ArrayStore
from cluster.runtime.stores import opening
from cluster.simulated.world.stores import MemoryDisk, SimulatedStores
from fusion.storage.blocks import Blocks
from fusion.vms.guest import block_ranges
from fusion.vms.guest.block_ranges import BlockRange, StoredBlock
from fusion.vms.guest.ledger import encoded

PLACES = [(1, 0), (1, 1 << 32), (2, 0)]


def refuse(_: BaseException) -> None:
    raise AssertionError("no write should have failed")


def opened(disk: MemoryDisk) -> ArrayStore:
    return ArrayStore.open(SimulatedStores(disk), "san-1", refuse)


def append(store: ArrayStore, clients: str, first: int, last: int) -> None:
    """Let ``clients`` take turns with their entries ``first`` to ``last``."""
    for number in range(first, last + 1):
        with store.transaction():
            for turn, client in enumerate(clients):
                offset = 4096 * ((number - 1) * len(clients) + turn)
                store.content.write([(1, 0, offset, 4096, encoded(client, number))])


class Reference:
    """The same blocks in dictionaries, and random changes to both."""

    def __init__(self, content: BlockStore, seed: int) -> None:
        self.content, self.random = content, np.random.default_rng(seed)
        self.blocks: dict[Where, dict[int, StoredBlock]] = {where: {} for where in PLACES}
        self.offset, self.numbers = 0, {"a": 0, "b": 0}

    def change(self) -> None:
        where, other = (PLACES[each] for each in self.random.permutation(3)[:2])
        ours, chance = self.blocks[where], self.random.random()
        if chance < 0.55:
            self._append(where, ["a", "ab", "aab"][self.random.integers(3)])
        elif chance < 0.62:  # as after a return to a snapshot
            self.offset = 16 * int(self.random.integers(self.offset // 16 + 1))
        elif chance < 0.72 and ours:
            block = ours[self.random.choice(list(ours))]
            self._write(where, block if self.random.random() < 0.5 else block._replace(data=b"x"))
        elif chance < 0.80 and ours:
            offsets = self.random.choice(list(ours), 3).tolist()
            self.content.delete_offsets(where, offsets)
            self.blocks[where] = {at: one for at, one in ours.items() if at not in offsets}
        else:
            replace, theirs = self.random.random() < 0.5, self.blocks[other]
            self.blocks[other] = theirs | ours if replace else ours | theirs
            if chance < 0.87:
                self.content.copy(where, other, replace=replace)
            else:
                self.content.move(where, other, replace=replace)
                self.blocks[where] = {}

    def _append(self, where: Where, clients: str) -> None:
        for client in self.random.choice(list(clients), self.random.integers(1, 14)).tolist():
            self.numbers[client] += 1 + int(self.random.random() < 0.03)
            size_bytes = 16 if client == "a" else 48
            data = encoded(client, self.numbers[client])
            self._write(where, StoredBlock(self.offset, size_bytes, data))
            self.offset += size_bytes

    def _write(self, where: Where, block: StoredBlock) -> None:
        self.content.write([(*where, *block)])
        self.blocks[where][block.offset] = block

    def visible(self, layers: list[Where], from_offset: int) -> list[StoredBlock]:
        found = {at: one for where in reversed(layers) for at, one in self.blocks[where].items()}
        return [found[offset] for offset in sorted(found) if offset >= from_offset]


@pytest.mark.seeds(*range(4))
def test_any_changes_leave_the_same_blocks_as_without_folding(
    seed: int, monkeypatch: pytest.MonkeyPatch, is_listed: bool
) -> None:
    monkeypatch.setattr(block_store, "FOLD_EVERY", 4)
    monkeypatch.setattr(block_ranges, "MOST_MIXED", 20)
    store = opened(MemoryDisk())
    reference, ranges = Reference(store.content, seed), 0
    for _ in range(50):
        with store.transaction():
            reference.change()
        for layers in ([PLACES[0]], [PLACES[1]], PLACES[::-1]):
            from_offset = int(reference.random.integers(reference.offset + 1)) // 2
            found = list(store.content.blocks(layers, from_offset))
            assert found == reference.visible(layers, from_offset)
        ranges += any(isinstance(each, BlockRange) for each in store.content.pieces(PLACES, 0))
    if is_listed:
        assert ranges
    sizes = {where: Blocks() for where in PLACES}
    for where, *run in store.content.sizes():
        sizes[where].put_run(*run)
    for where, blocks in reference.blocks.items():
        assert dict(sizes[where]) == {at: one.size_bytes for at, one in blocks.items()}
        assert sizes[where].total_bytes == sum(sizes[where].values())


@pytest.mark.parametrize("clients", ["a", "abc"])
def test_the_store_does_not_grow_while_clients_append(clients: str) -> None:
    disk, sizes = MemoryDisk(), []
    for first, last in ((1, 600), (601, 6000)):
        store = opened(disk)
        append(store, clients, first, last)
        store.close()
        sizes.append(len(disk.images["san-1"]))
    assert sizes[1] <= sizes[0] + 4096
    blocks = opened(disk).blocks(1, 0, 0, 1 << 20)
    assert [each.data for each in blocks] == [
        encoded(client, number) for number in range(1, 6001) for client in clients
    ]


def test_layers_that_are_merged_again_and_again_leave_one_range() -> None:
    store = opened(MemoryDisk())
    for first in range(1, 3000, 100):
        append(store, "a", first, first + 99)
        with store.transaction():
            store.content.move((1, 0), (1, 1 << 32), replace=True)
    (folded,) = store.content.pieces([(1, 1 << 32)], 0)
    assert len(folded) == 3000


def test_the_blocks_of_a_store_without_ranges_are_kept_and_folded_at_the_next_write() -> None:
    disk = MemoryDisk()
    steps = STEPS[: STEPS.index(block_store.RANGE_TABLES)]
    old = [StoredBlock(4096 * k, 4096, encoded("a", k + 1)) for k in range(1000)]
    connection: sqlite3.Connection
    with opening(SimulatedStores(disk), "san-1", steps, title="") as connection, connection:
        connection.executemany("INSERT INTO blocks VALUES (1, 0, ?, ?, ?)", old)
    connection.close()
    store = opened(disk)
    assert len(list(store.content.sizes())) == 1000
    append(store, "a", 1001, 1001)
    (folded,) = store.content.pieces([(1, 0)], 0)
    assert isinstance(folded, BlockRange)
    assert (len(folded), list(islice(folded.blocks(), 1000))) == (1001, old)
