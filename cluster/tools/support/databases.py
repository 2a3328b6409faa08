"""Databases of a run, read without their roles and without changing them."""

from __future__ import annotations

import shutil
import sqlite3
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import closing, contextmanager
from pathlib import Path

from cluster.roles.active_standby import node_state_store
from fusion.policy.active_standby import ACTIVE, PairRole

#: A process that hangs may never release its lock.
_LOCK_S = 0.25


@contextmanager
def snapshot(file: Path) -> Iterator[sqlite3.Connection]:
    """Yield a database as it was at one instant, with all commits in its write-ahead log.

    Raises ``sqlite3.Error`` or ``OSError``.
    """
    if not file.is_file():
        raise FileNotFoundError(f"{file.name} not found")
    log = Path(f"{file}-wal")
    try:
        # Without a log nobody has it open, and a reader would leave one behind.
        store = _opened(file, "mode=ro" if log.exists() else "immutable=1")
    except sqlite3.OperationalError:  # it is locked, or its folder is read-only
        with tempfile.TemporaryDirectory(prefix="fusion-") as folder:
            for part in filter(Path.exists, (file, log)):
                shutil.copyfile(part, Path(folder) / part.name)
            with closing(_opened(Path(folder) / file.name, "mode=rw")) as copy:
                yield copy
    else:
        with closing(store):
            yield store


def _opened(file: Path, mode: str) -> sqlite3.Connection:
    uri = f"{file.absolute().as_uri()}?{mode}"
    store = sqlite3.connect(uri, uri=True, timeout=_LOCK_S, isolation_level=None)
    try:
        store.text_factory = lambda raw: raw.decode(errors="replace")
        store.execute("PRAGMA writable_schema=ON")  # otherwise a file that lacks its end is refused
        store.execute("BEGIN")
        tables_of(store)  # it sees no later commits
    except sqlite3.Error:
        store.close()
        raise
    return store


def tables_of(store: sqlite3.Connection) -> list[str]:
    rows = store.execute("SELECT name FROM sqlite_master WHERE type = 'table'").fetchall()
    return [str(name) for (name,) in rows]


def by_rank(nodes: Iterable[Path]) -> list[Path]:
    """Return the folders of the nodes of a pair; that with the latest records comes first."""
    return sorted(nodes, key=node_state_of, reverse=True)


def node_state_of(node: Path) -> tuple[int, bool]:
    """Return the term of the node with this folder, and whether it is active in that."""
    try:
        with snapshot(node / f"{node_state_store.NAME}.sqlite") as store:
            role, term = store.execute("SELECT role, term FROM seat").fetchone()
        # A node that arms its standby gives it the next term before it has that itself.
        return int(term) + (role == PairRole.ARMING), role in ACTIVE
    except sqlite3.Error, OSError, TypeError, ValueError:
        return 0, False
