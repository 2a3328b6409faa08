"""Choice among the copies of the black boxes of a host."""

from __future__ import annotations

from collections.abc import Iterable

from cluster.rpc.v1.black_boxes_pb2 import BlackBoxCopy


def distinct(copies: Iterable[BlackBoxCopy]) -> list[BlackBoxCopy]:
    """Return copies of one host, the oldest first, without those that add nothing to another.

    A copy that replaces one that the VRM stored gets its loss.
    """
    kept: list[BlackBoxCopy] = []
    for copy in sorted(copies, key=lambda one: (-one.journal.until_s, one.journal.from_s)):
        better = next((one for one in kept if _replaces(one, copy)), None)
        if better is None:
            kept.append(BlackBoxCopy())
            kept[-1].CopyFrom(copy)
        elif copy.HasField("loss"):
            better.loss.MergeFrom(copy.loss)
    return sorted(kept, key=lambda one: (one.incarnation, one.journal.until_s or one.loss.found_s))


def _replaces(newer: BlackBoxCopy, older: BlackBoxCopy) -> bool:
    """Return whether ``newer`` has the time before the loss of ``older``, if that has one."""
    if newer.incarnation != older.incarnation or not newer.HasField("journal"):
        return False
    if not older.HasField("loss"):
        return not newer.HasField("loss") or newer.journal.from_s <= older.journal.from_s
    if newer.HasField("loss") and newer.loss != older.loss:
        return False
    has_rows = older.HasField("journal")
    return newer.journal.from_s <= (older.journal.from_s if has_rows else older.loss.found_s)


def latest(copies: Iterable[BlackBoxCopy]) -> list[BlackBoxCopy]:
    """Return the newest box of a host, after that of its last loss if this is another one."""
    *earlier, newest = distinct(copies)
    if newest.HasField("loss"):
        return [newest]
    lost = [one for one in earlier if one.HasField("loss") or one.incarnation < newest.incarnation]
    return [*lost[-1:], newest]
