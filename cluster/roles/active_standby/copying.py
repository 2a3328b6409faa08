"""Copy of the active node's database on its way to the other node."""

from __future__ import annotations

from io import SEEK_END
from typing import BinaryIO

from cluster.rpc.v1 import replicas_pb2
from fusion.policy.active_standby import Switchover

#: Size of the parts of a copy: small enough that answers and commands pass between them.
PART_BYTES = 1 << 20


class StoreCopy:
    """Content of a ``database`` with the first ``records`` of a run, for which the other node asked
    since its ``start``.

    A node that joins, or that has missed transactions, needs the whole database, which is too large
    for one message. Until ``is_sent``, the sender calls ``next_part``, and ``advance`` once that
    part is accepted, so a lost part is sent again. Then it sends the result of ``describe``, and
    calls ``close``.
    """

    def __init__(self, database: BinaryIO, *, start: str, generation: int, records: int) -> None:
        self._database = database
        self.start = start
        self._generation = generation
        self._records = records
        self._size = database.seek(0, SEEK_END)
        self._sent = 0

    @property
    def is_sent(self) -> bool:
        return self._sent >= self._size

    def next_part(self) -> replicas_pb2.CopyPart:
        self._database.seek(self._sent)
        return replicas_pb2.CopyPart(
            start=self.start,
            generation=self._generation,
            records=self._records,
            offset=self._sent,
            data=self._database.read(PART_BYTES),
        )

    def advance(self) -> None:
        """Go on with the part that follows; the other node has the present one."""
        self._sent += PART_BYTES

    def describe(self, *, joins: bool, last: Switchover | None = None) -> replicas_pb2.Copy:
        """Return the message by which the other node stores what it has collected."""
        return replicas_pb2.Copy(
            records=self._records,
            start=self.start,
            joins=joins,
            size=self._size,
            last_switchover=None if last is None else replicas_pb2.Switchover(**last._asdict()),
        )

    def close(self) -> None:
        self._database.close()
