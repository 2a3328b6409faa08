"""Stores of the live world: SQLite files in the folder of the run."""

import asyncio
import sqlite3
from contextlib import closing
from pathlib import Path
from typing import BinaryIO

from cluster.live.run.permissions import create_private, make_private
from cluster.system import files
from fusion.errors import FusionError

#: Pages that are copied at once.
PAGES = 1000

#: Size to which a write-ahead log shrinks after a large transaction. It is just above the size at
#: which SQLite begins the log anew.
WAL_BYTES = 4 << 20


class LiveStores:
    """Each store is one SQLite file in ``folder``."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder

    def open(self, name: str) -> sqlite3.Connection:
        """Open the store ``name``. Raises ``FusionError`` where its folder does not allow that."""
        file = self._file(name)
        file.parent.mkdir(parents=True, exist_ok=True)
        try:
            create_private(file)  # SQLite gives its other files the permissions of this one
            for ending in ("-wal", "-shm"):
                make_private(Path(f"{file}{ending}"))
            connection = sqlite3.connect(file)
            connection.execute("PRAGMA journal_mode=WAL")
            connection.execute("PRAGMA synchronous=NORMAL")
            connection.execute(f"PRAGMA journal_size_limit={WAL_BYTES}")
        except (sqlite3.OperationalError, OSError) as error:
            raise FusionError(
                f"{file} cannot be opened ({error}); databases need a local disk: if this folder "
                "is on a network file system, set FUSION_HOME to a local one"
            ) from error
        return connection

    async def copy(self, name: str) -> BinaryIO:
        """Write a copy in a thread of its own, so that the role goes on meanwhile."""
        reader = sqlite3.connect(self._file(name), isolation_level=None, check_same_thread=False)
        reader.execute("BEGIN")
        reader.execute("SELECT name FROM sqlite_master").fetchone()  # it sees no later commits
        return await asyncio.to_thread(self._write_copy, reader, self._file(name, ".sent"))

    @staticmethod
    def _write_copy(reader: sqlite3.Connection, file: Path) -> BinaryIO:
        files.remove(file)
        create_private(file)
        with closing(reader), closing(sqlite3.connect(file)) as copy:
            copy.execute("PRAGMA journal_mode=OFF")
            copy.execute("PRAGMA synchronous=OFF")
            reader.backup(copy, pages=PAGES)
        return files.open_for_last_time(file)

    def collect(self, name: str, part: bytes, *, first: bool) -> None:
        copy = self._file(name, ".copy")
        if first:
            copy.unlink(missing_ok=True)
            create_private(copy)
        with copy.open("ab") as file:
            file.write(part)

    def replace(self, name: str) -> None:
        for ending in ("-wal", "-shm"):  # empty, since the database is closed
            files.remove(self._file(name, ending))
        files.replace(self._file(name, ".copy"), self._file(name))

    def _file(self, name: str, ending: str = "") -> Path:
        return self._folder / f"{name}.sqlite{ending}"
