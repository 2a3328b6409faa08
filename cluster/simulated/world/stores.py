"""Databases in memory that survive the death of their role."""

from __future__ import annotations

import errno
import sqlite3
from io import BytesIO
from typing import BinaryIO


class MemoryDisk:
    """Committed data of the stores of one node; it outlives every incarnation."""

    def __init__(self) -> None:
        self.images: dict[str, bytes] = {}
        self.black_boxes: dict[str, list[bytes]] = {}  # journals by process or host, oldest first
        self.full = False
        self.boots = 0  # restarts of its machine

    @property
    def boot(self) -> str:
        """Name of the present start of its machine."""
        return str(self.boots)

    def open(self, name: str) -> SimulatedStore:
        store = SimulatedStore(":memory:", name, self)
        if image := self.images.get(name):
            store.deserialize(image)
        return store

    def keep(self, store: SimulatedStore) -> None:
        """Keep the committed data of a store that is being closed."""
        if image := store.image():
            self.images[store.name] = image

    def image(self, name: str) -> bytes:
        """Return the data of a store that is closed; empty if it has none."""
        return self.images.get(name, b"")

    def replace(self, name: str, image: bytes) -> None:
        self.images[name] = image

    def wipe(self) -> None:
        """Remove all data, as the loss of its machine does."""
        self.images.clear()
        self.black_boxes.clear()
        self.full = False


class SimulatedStore(sqlite3.Connection):
    """A database whose disk keeps its committed data when it is closed.

    Threads take turns at running a world, so any of them may use it.
    """

    def __init__(self, place: str, name: str, disk: MemoryDisk) -> None:
        self.is_open = False  # for ``__del__``, if opening fails
        super().__init__(place, check_same_thread=False)
        self._disk = disk
        self.name = name
        self.is_open = True

    def image(self) -> bytes:
        """Return its data; empty if it was never written."""
        if self.execute("PRAGMA page_count").fetchone() == (0,):
            return b""
        image = self.serialize()
        # A database in memory cannot have the header of a file with a write-ahead log.
        return image if image[18:20] == b"\1\1" else b"".join((image[:18], b"\1\1", image[20:]))

    def close(self) -> None:
        if self.is_open:
            self.is_open = False
            self.rollback()
            self._disk.keep(self)
            super().close()

    def __del__(self) -> None:
        """Discard the store. The role of an abandoned world may still call ``close`` later."""
        if self.is_open:
            self.is_open = False
            super().close()


class SimulatedStores:
    """``cluster.runtime.stores.Stores`` of one incarnation, over the disk of its node."""

    def __init__(self, disk: MemoryDisk) -> None:
        self._disk = disk
        self._opened: list[SimulatedStore] = []
        self._collected: dict[str, bytearray] = {}
        self._cut = False

    def open(self, name: str) -> sqlite3.Connection:
        if self._cut:
            raise sqlite3.ProgrammingError(f"store {name}: this incarnation is dead")
        if any(store.is_open and store.name == name for store in self._opened):
            raise sqlite3.OperationalError(f"store {name} is open already")
        store = self._disk.open(name)
        if self._disk.full:
            store.execute("PRAGMA query_only = 1")
        self._opened.append(store)
        return store

    @property
    def boot(self) -> str:
        """Name of the present start of the machine."""
        return self._disk.boot

    def set_full(self, full: bool) -> None:
        """Let all writes fail from now on, or succeed again."""
        self._disk.full = full
        for store in self._opened:
            if store.is_open:
                store.execute(f"PRAGMA query_only = {full:d}")

    def image(self, name: str) -> bytes:
        """Return the committed data of a store, which may be open."""
        for store in self._opened:
            if store.is_open and store.name == name:
                return store.image()
        return self._disk.image(name)

    async def copy(self, name: str) -> BinaryIO:
        return BytesIO(self.image(name))

    def collect(self, name: str, part: bytes, *, first: bool) -> None:
        if self._disk.full:
            raise OSError(errno.ENOSPC, "No space left on device")
        if first:
            self._collected[name] = bytearray()
        self._collected[name] += part

    def replace(self, name: str) -> None:
        if self._cut:
            raise sqlite3.ProgrammingError(f"store {name}: this incarnation is dead")
        self._disk.replace(name, bytes(self._collected.pop(name)))

    def wipe(self) -> None:
        """Remove all data from the disk, as the loss of its machine does."""
        self._disk.wipe()

    def cut(self) -> None:
        """Close all stores: open transactions are rolled back, committed data is kept."""
        self._cut = True
        for store in self._opened:
            store.close()
