"""Cost of chains of snapshots on an array, in wall time and with a store on disk.

``python -m tests.benchmarks.bench_snapshots`` fills a volume, writes some of its blocks again
before each snapshot, reads the volume, and deletes the snapshots, the oldest first. It prints what
each operation takes at different depths of the chain.
"""

from __future__ import annotations

import tempfile
import time
from pathlib import Path
from statistics import median

import numpy as np

from cluster.live.actors.stores import LiveStores
from cluster.roles.storage.controller import Controller
from cluster.roles.storage.store import ArrayStore, Write
from fusion.spec import GIB, ArraySpec, DatastoreSpec
from fusion.storage.volumes import Disk
from fusion.vms.guest.block_ranges import StoredBlock

BLOCK = 4096
PLACES = 10_000  # of blocks on the volume
BLOCKS = 200  # written before each snapshot
SPEC = ArraySpec("san-1", (DatastoreSpec("ds-1", 100 * GIB),))
ROUNDS = 5


class Chain:
    """One volume, whose snapshots are all kept."""

    def __init__(self, folder: Path) -> None:
        self.store = ArrayStore.open(LiveStores(folder), "san-1", lambda _: None)
        self.controller = Controller(SPEC, 9.0, 0.0, self.store)
        self.controller.create({1: [Disk(0, "ds-1", GIB, thin=True)]})
        self.controller.claim(np.array([1]), np.array([1]), 0.0)
        self.chance = np.random.Generator(np.random.PCG64(1))
        self.write(PLACES)

    def write(self, count: int) -> None:
        offsets = self.chance.choice(PLACES, count, replace=False).tolist()
        blocks = [StoredBlock(BLOCK * offset, BLOCK, b"data") for offset in offsets]
        with self.store.transaction():
            self.controller.write(Write(1, 0, 1, blocks))

    def read(self) -> None:
        offset, read = 0, 256
        while read == 256:
            blocks = self.controller.read(1, 0, 1, offset, 256)
            offset, read = blocks[-1].offset + 1, len(blocks)

    def take(self, number: int) -> None:
        self.controller.history.take(1, 1, number)

    def drop(self, number: int) -> None:
        self.controller.history.drop(1, number)


def build(depth: int) -> dict[str, float]:
    """Return the seconds of each kind of operation for one chain, from nothing to nothing."""
    taken = dict.fromkeys(("write", "take", "read", "drop"), 0.0)
    with tempfile.TemporaryDirectory() as folder:
        chain = Chain(Path(folder))

        def timed(kind: str, *arguments: int) -> None:
            start_s = time.perf_counter()
            getattr(chain, kind)(*arguments)
            taken[kind] += time.perf_counter() - start_s

        for number in range(1, depth + 1):
            timed("write", BLOCKS)
            timed("take", number)
        timed("read")
        for number in range(1, depth + 1):
            timed("drop", number)
        chain.store.close()
    return taken


def main() -> None:
    print(f"{PLACES} blocks, {BLOCKS} again before each snapshot; ms, median of {ROUNDS}")
    print(f"{'depth':>5} {'write':>8} {'take':>8} {'drop':>8} {'read all':>9}")
    for depth in (1, 2, 5, 10, 20, 50, 100):
        rounds = [build(depth) for _ in range(ROUNDS)]
        each = {kind: 1000 * median(one[kind] for one in rounds) for kind in rounds[0]}
        print(
            f"{depth:5} {each['write'] / depth:8.2f} {each['take'] / depth:8.2f} "
            f"{each['drop'] / depth:8.2f} {each['read']:9.2f}"
        )


if __name__ == "__main__":
    main()
