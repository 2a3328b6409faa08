"""Failures of the disk of a node, as opposed to defects of the program."""

from __future__ import annotations

import errno
import sqlite3

_OF_SQLITE = (sqlite3.SQLITE_FULL, sqlite3.SQLITE_IOERR, sqlite3.SQLITE_READONLY)
_OF_FILES = (errno.ENOSPC, errno.EDQUOT, errno.EFBIG, errno.EROFS, errno.EIO)

#: Bits of an extended result code of SQLite that are the primary one.
_PRIMARY = 0xFF


def disk_error(error: BaseException | None) -> str:
    """Return the text of a failed write that has caused ``error``; empty if there is none."""
    if error is None:
        return ""
    if isinstance(error, BaseExceptionGroup):
        return next(filter(None, map(disk_error, error.exceptions)), "")
    if isinstance(error, OSError) and error.errno in _OF_FILES:
        return error.strerror or str(error)
    if getattr(error, "sqlite_errorcode", 0) & _PRIMARY in _OF_SQLITE:
        return str(error)
    return disk_error(error.__cause__)


def roll_back(connection: sqlite3.Connection, error: BaseException) -> None:
    """End the transaction that ``error`` has interrupted; if the disk failed, refuse all writes.

    A role ends a few steps after a failed write. Until then a smaller write could still fit on the
    disk, although it depends on the lost one.
    """
    if connection.in_transaction:  # on a full disk, SQLite may have rolled back by itself
        connection.execute("ROLLBACK")
    if disk_error(error):
        connection.execute("PRAGMA query_only = 1")
