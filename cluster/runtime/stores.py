"""Seam to databases that outlive a crash, and the function by which roles open them."""

import sqlite3
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import BinaryIO, Protocol

from fusion.errors import FusionError

#: Remedy for a damaged store whose data is needed.
RESTORE = "restore it, or remove it and launch again"


class Stores(Protocol):
    """Databases by name that survive the death of their role, with one connection at a time."""

    def open(self, name: str) -> sqlite3.Connection:
        """Open ``name``, and create it if it does not exist; WAL, ``synchronous=NORMAL``."""
        ...


class CopiedStores(Stores, Protocol):
    """Stores whose content can be copied to another node."""

    async def copy(self, name: str) -> BinaryIO:
        """Return the content of ``name`` when this is called, while its connection is in use."""
        ...

    def collect(self, name: str, part: bytes, *, first: bool) -> None:
        """Add a part of the copy that is to replace ``name``; the ``first`` one begins it anew."""
        ...

    def replace(self, name: str) -> None:
        """Replace the content of ``name``, which is closed, by the collected copy in one step."""
        ...


@contextmanager
def opening(
    stores: Stores, name: str, steps: Sequence[str], *, title: str, remedy: str = RESTORE
) -> Iterator[sqlite3.Connection]:
    """Open ``name`` with the schema that results from ``steps``; the connection outlives the block.

    The first step creates the tables of a new store, and each further one migrates them to the next
    schema; statements end with semicolons. Raises ``FusionError``, with ``title`` as the name of
    the store, where the store is damaged, even if only the block detects that, or has a newer
    schema.
    """
    try:
        connection = stores.open(name)
        (verdict,) = connection.execute("PRAGMA quick_check(1)").fetchone()
        if verdict != "ok":
            raise sqlite3.DatabaseError(verdict)
        (found,) = connection.execute("PRAGMA user_version").fetchone()
        if found > len(steps):
            connection.close()
            raise FusionError(
                f"{title} has schema {found}, but this version only supports up to {len(steps)}; "
                "run the version that wrote it, or remove the store and launch again"
            )
        if found < len(steps):
            _take(connection, steps[found:], schema=len(steps))
        yield connection
    except sqlite3.DatabaseError as error:
        raise FusionError(f"{title} is damaged ({error}); {remedy}") from error


def _take(connection: sqlite3.Connection, steps: Sequence[str], *, schema: int) -> None:
    with connection:
        connection.execute("BEGIN IMMEDIATE")  # statements on tables do not open a transaction
        for step in steps:
            for statement in step.split(";"):
                connection.execute(statement)
        connection.execute(f"PRAGMA user_version = {schema}")
