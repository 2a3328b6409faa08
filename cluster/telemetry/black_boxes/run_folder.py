"""Black boxes in the folder of a run: files of hosts, and copies in the database of the VRM.

Nothing here needs a party that runs.
"""

from __future__ import annotations

import sqlite3
from collections.abc import Collection
from contextlib import closing
from pathlib import Path

from google.protobuf.message import DecodeError

from cluster.rpc.v1.black_boxes_pb2 import BlackBoxCopy, ReadBlackBoxesReply
from cluster.telemetry.black_boxes.journal import Source, copies_in
from cluster.telemetry.black_boxes.mapped_file import read_journal
from fusion.errors import InvalidInput

FOLDER, ENDING = "black-boxes", ".box"


def read_files(run: Path, hosts: Collection[str] | None = None) -> ReadBlackBoxesReply:
    """Return the boxes of ``hosts`` (``None``: all) in the files of the folder ``run``.

    ``missing`` names the files that are damaged.
    """
    found = ReadBlackBoxesReply()
    for file in sorted((run / FOLDER).glob(f"*{ENDING}")):
        found.MergeFrom(read_file(file, hosts))
    return found


def read_file(file: Path, hosts: Collection[str] | None = None) -> ReadBlackBoxesReply:
    """Return the boxes in one file, as ``read_files`` does."""
    found, name = ReadBlackBoxesReply(), f"{FOLDER}/{file.name}"
    try:
        journal, torn = read_journal(file)
        found.copies.extend(copies_in(journal, hosts, Source.FILE, name))
    except FileNotFoundError:  # its host has removed it meanwhile
        pass
    except (OSError, InvalidInput) as error:
        found.missing.append(f"{name} cannot be read: {getattr(error, 'strerror', error)}")
    else:
        if torn and found.copies:
            found.missing.append(f"{name} has a torn write, which was skipped")
    return found


def read_stored(database: Path, hosts: Collection[str] | None = None) -> ReadBlackBoxesReply:
    """Return the copies that the VRM has stored in the file ``database``, the oldest first."""
    found = ReadBlackBoxesReply()
    try:
        address = f"{database.absolute().as_uri()}?mode=ro"
        with closing(sqlite3.connect(address, uri=True, timeout=1.0)) as connection:
            tables = connection.execute("SELECT 1 FROM sqlite_master WHERE name = 'black_boxes'")
            if tables.fetchall():  # older versions have none
                rows = connection.execute("SELECT host, copy FROM black_boxes ORDER BY number")
                wanted = [copy for host, copy in rows if hosts is None or host in hosts]
                found.copies.extend(map(BlackBoxCopy.FromString, wanted))
    except (sqlite3.Error, DecodeError) as error:
        found.missing.append(f"the black boxes in {database.name} cannot be read: {error}")
    return found
