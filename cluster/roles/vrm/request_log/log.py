"""Log of accepted requests: each change that operators made, as it was sent.

From it, the course of a live datacenter can be repeated in the simulated world.
"""

from __future__ import annotations

import sqlite3
from collections.abc import AsyncIterator, Sequence
from contextlib import AbstractContextManager
from typing import Any, NamedTuple, Protocol

from google.protobuf.message import Message

from cluster.roles.vrm.request_log.methods import CHANGES
from cluster.rpc.v1 import balancing_pb2, vrm_pb2
from cluster.rpc.wrapped_server import Behaviour, WrappedServer
from cluster.runtime.clock import Clock
from cluster.runtime.log import Logger
from cluster.runtime.network import Registration
from cluster.runtime.stores import Stores, opening

log = Logger(__name__)

NAME = "requests"

#: Size of the requests that are kept; the oldest are deleted first.
KEPT_BYTES = 64 << 20

#: Size of an entry besides its messages.
_ENTRY_BYTES = 200

#: Answers that are kept as well: only they name the task or the moves that a request began.
_ANSWERS = (vrm_pb2.Task, balancing_pb2.ApplyRecommendationsResponse)

_STEPS = (
    """
CREATE TABLE requests (
    number INTEGER PRIMARY KEY, at_s REAL NOT NULL, method TEXT NOT NULL, request_id TEXT NOT NULL,
    message BLOB NOT NULL, answer BLOB NOT NULL
);
CREATE UNIQUE INDEX request_ids ON requests (request_id) WHERE request_id != '';
""",
)


#: Number, instant, method, request id, message and answer.
Row = tuple[int, float, str, str, bytes, bytes]


class AcceptedRequest(NamedTuple):
    """A request that arrived ``at_s``. Numbers begin with 1; one that could not be written leaves a
    gap.

    ``answer`` is empty unless later requests can refer to it.
    """

    number: int
    at_s: float
    method: str
    message: bytes
    answer: bytes


class SharedStore(Protocol):
    """Database of the VRM, of which its standby has a copy."""

    @property
    def connection(self) -> sqlite3.Connection: ...

    def transaction(self) -> AbstractContextManager[object]: ...

    def read(self, statement: str, values: Sequence[object] = ()) -> list[tuple[Any, ...]]: ...

    def write(self, statement: str, values: Sequence[object] = ()) -> None: ...


class RequestLog:
    """The log of one run of the VRM, in a store of its own."""

    def __init__(self, connection: sqlite3.Connection, clock: Clock) -> None:
        self._connection = connection
        self._clock = clock
        select = "SELECT ifnull(min(number), 1), ifnull(max(number), 0), {} FROM requests"
        size = f"ifnull(sum(length(message) + length(answer) + {_ENTRY_BYTES}), 0)"
        self._first, self._last, self._bytes = connection.execute(select.format(size)).fetchone()

    @staticmethod
    def open(stores: Stores, clock: Clock) -> RequestLog:
        """Open the log. Raises ``FusionError`` if it is damaged."""
        remedy = "remove it: it is only needed to replay this datacenter"
        with opening(stores, NAME, _STEPS, title="the VRM's request log", remedy=remedy) as store:
            return RequestLog(store, clock)

    def recording(self, register: Registration) -> Registration:
        """Return a registration of the same services, whose accepted changes are logged."""
        return lambda server: register(WrappedServer(server, self._recorded))  # type: ignore[arg-type]

    def close(self) -> None:
        """Close the store."""
        self._connection.close()

    def _recorded(self, method: str, behaviour: Behaviour) -> Behaviour:
        if method not in CHANGES:
            return behaviour

        async def answer(request: Any, context: Any) -> Any:
            at_s, streamed = self._clock.now(), list[Message]()
            if not isinstance(request, Message):
                request = _with_first(request, streamed)
            reply = await behaviour(request, context)  # a refused request ends here
            self._add(at_s, method, streamed[0] if streamed else request, reply)
            return reply

        return answer

    def _add(self, at_s: float, method: str, request: Any, reply: Message) -> None:
        """Log a request, unless it is the repetition of one that is in the log."""
        message = request.SerializeToString()
        answer = reply.SerializeToString() if isinstance(reply, _ANSWERS) else b""
        row = (self._last + 1, at_s, method, _request_id(request), message, answer)
        try:
            with self._transaction():
                if not self._insert(row):
                    return
                self._bytes += len(message) + len(answer) + _ENTRY_BYTES
                while self._bytes > KEPT_BYTES and self._first <= self._last:
                    self._bytes -= self._delete(self._first)
                    self._first += 1
        except sqlite3.Error as error:  # the change is made, whatever becomes of its record
            log.error("failed to log a request", method=method, reason=str(error))
        self._last += 1

    def _transaction(self) -> AbstractContextManager[object]:
        return self._connection

    def _insert(self, row: Row) -> bool:
        """Insert an entry; return False if the log has one with its request id."""
        insert = "INSERT OR IGNORE INTO requests VALUES (?, ?, ?, ?, ?, ?)"
        return bool(self._connection.execute(insert, row).rowcount)

    def _delete(self, number: int) -> int:
        """Delete an entry, if there is one of that number; return its size."""
        delete = "DELETE FROM requests WHERE number = ? RETURNING length(message) + length(answer)"
        found = self._connection.execute(delete, (number,)).fetchall()
        return sum(size + _ENTRY_BYTES for (size,) in found)


class SharedRequestLog(RequestLog):
    """The log of a VRM with a standby, in the ``store`` of which that has a copy.

    It holds every request that was answered, whichever node did so.
    """

    def __init__(self, store: SharedStore, clock: Clock) -> None:
        super().__init__(store.connection, clock)
        self._store = store

    def close(self) -> None:
        """Do nothing: the VRM closes its store."""

    def _transaction(self) -> AbstractContextManager[object]:
        return self._store.transaction()

    def _insert(self, row: Row) -> bool:
        request_id = row[3]
        known = "SELECT 1 FROM requests WHERE request_id != '' AND request_id = ?"
        if self._store.read(known, (request_id,)):
            return False
        self._store.write("INSERT INTO requests VALUES (?, ?, ?, ?, ?, ?)", row)
        return True

    def _delete(self, number: int) -> int:
        size = "SELECT length(message) + length(answer) FROM requests WHERE number = ?"
        found = self._store.read(size, (number,))
        self._store.write("DELETE FROM requests WHERE number = ?", (number,))
        return sum(size + _ENTRY_BYTES for (size,) in found)


def read_requests(connection: sqlite3.Connection) -> list[AcceptedRequest]:
    """Return the kept requests in the order of their arrival."""
    columns = "number, at_s, method, message, answer"
    rows = connection.execute(f"SELECT {columns} FROM requests ORDER BY at_s, number")
    return [AcceptedRequest(*row) for row in rows]


def _request_id(request: Any) -> str:
    """Return the id by which repetitions are recognised; empty if there is none."""
    fields = request.DESCRIPTOR.fields_by_name
    if "request_id" in fields:
        return str(request.request_id)
    wraps_order = "order" in fields and fields["order"].message_type is not None
    return str(request.order.request_id) if wraps_order else ""


async def _with_first(requests: AsyncIterator[Message], kept: list[Message]) -> Any:
    """Yield ``requests``, and keep the first one."""
    async for each in requests:
        if not kept:
            kept.append(each)
        yield each
