"""Databases in memory that survive the death of their role."""

from __future__ import annotations

import errno
import sqlite3
from functools import partial
from io import BytesIO
from typing import Any, BinaryIO


class MemoryDisk:
    """Committed data of the stores of one node; it outlives every incarnation."""

    def __init__(self) -> None:
        self.images: dict[str, bytes] = {}
        self.black_boxes: dict[str, list[bytes]] = {}  # journals by process or host, oldest first
        self.full = False
        self.boots = 0  # restarts of its machine


class _Store(sqlite3.Connection):
    """A database that saves its committed data on its disk when it is closed."""

    def __init__(self, *args: Any, disk: MemoryDisk, name: str, **kwargs: Any) -> None:
        super().__init__(*args, **kwargs)
        self._disk = disk
        self.name = name
        self.is_open = True

    def close(self) -> None:
        if self.is_open:
            self.is_open = False
            self.rollback()
            if self.execute("PRAGMA page_count").fetchone() != (0,):  # it has been written
                self._disk.images[self.name] = self.serialize()
            super().close()


class SimulatedStores:
    """``cluster.runtime.stores.Stores`` of one incarnation, over the disk of its node."""

    def __init__(self, disk: MemoryDisk) -> None:
        self._disk = disk
        self._opened: list[_Store] = []
        self._collected: dict[str, bytearray] = {}
        self._cut = False

    def open(self, name: str) -> sqlite3.Connection:
        if self._cut:
            raise sqlite3.ProgrammingError(f"store {name}: this incarnation is dead")
        if any(store.is_open and store.name == name for store in self._opened):
            raise sqlite3.OperationalError(f"store {name} is open already")
        factory: Any = partial(_Store, disk=self._disk, name=name)
        store: _Store = sqlite3.connect(":memory:", factory=factory, check_same_thread=False)
        image = self._disk.images.get(name)
        if image:
            store.deserialize(image)
        if self._disk.full:
            store.execute("PRAGMA query_only = 1")
        self._opened.append(store)
        return store

    @property
    def boot(self) -> str:
        """Name of the present start of the machine."""
        return str(self._disk.boots)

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
                written = store.execute("PRAGMA page_count").fetchone() != (0,)
                return store.serialize() if written else b""
        return self._disk.images.get(name, b"")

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
        self._disk.images[name] = bytes(self._collected.pop(name))

    def wipe(self) -> None:
        """Remove all data from the disk, as the loss of its machine does."""
        self._disk.images.clear()
        self._disk.black_boxes.clear()
        self._disk.full = False

    def cut(self) -> None:
        """Close all stores: open transactions are rolled back, committed data is kept."""
        self._cut = True
        for store in self._opened:
            store.close()
