"""Copy of the active node's database on the other node."""

from __future__ import annotations

import asyncio
import sqlite3
from collections.abc import Callable
from typing import NamedTuple

from cluster.roles.active_standby import transactions
from cluster.roles.active_standby.node_state_store import NodeStateStore
from cluster.rpc.errors import unary
from cluster.rpc.v1 import replicas_pb2, replicas_pb2_grpc
from cluster.runtime.clock import Clock
from cluster.runtime.disks import disk_error
from cluster.runtime.stores import CopiedStores
from fusion.policy import active_standby
from fusion.policy.active_standby import Switchover


class _Collected(NamedTuple):
    """Copy with the first ``records`` of a run, of which ``size`` bytes are here."""

    generation: int
    records: int
    size: int


class Replica(replicas_pb2_grpc.ReplicaServicer):
    """Stores what the active node sends into the database ``name``.

    A standby can take over only if it has every transaction that the active node has relied on.
    After ``begin``, the active node sends a whole copy with ``AddPart``, completes it with
    ``Store``, and sends all later transactions with ``Store`` too. Each accepted ``Store`` renews
    this node's promise not to ask for the role; ``Release`` ends the promise early.

    ``end`` closes the database for the role, and ``forget`` follows once the role has run. Outside
    the time from ``begin`` to ``end``, the replica stores nothing.
    """

    def __init__(
        self,
        name: str,
        stores: CopiedStores,
        node_states: NodeStateStore,
        clock: Clock,
        lease_s: float,
    ) -> None:
        self._name = name
        self._stores = stores
        self._node_states = node_states
        self._clock = clock
        self._lease_s = lease_s
        self._connection: sqlite3.Connection | None = None
        #: Set when the active node has released its role.
        self.released = asyncio.Event()
        #: Whether the last message of the active node was such a release.
        self.was_released = False
        #: Reason for which the last write failed; empty if it succeeded.
        self.disk_error = ""
        self._start = ""
        self._collected: _Collected | None = None
        #: Run of the role whose records are here, and their number; 0 where it is not known.
        self.generation = 0
        self.stored = 0

    def begin(self) -> None:
        """Accept a copy from now on, but none that was asked for before."""
        self._open()
        self._start = repr(self._clock.now())
        self._collected = None

    def forget(self) -> None:
        """Forget which records the database had, since the role has written to it."""
        self.generation = self.stored = 0
        self.was_released = False

    def end(self) -> None:
        """Close the database, which the role needs."""
        if self._connection is not None:
            self._connection.close()
            self._connection = None

    def _open(self) -> None:
        self._connection = self._stores.open(self._name)
        self._connection.isolation_level = None

    @unary
    async def Store(self, request: replicas_pb2.StoreRequest) -> replicas_pb2.StoreReply:
        accepted = self._written(lambda connection: self._accept(connection, request))
        return replicas_pb2.StoreReply(
            accepted=accepted,
            stored=self.stored,
            start=self._start,
            can_join=self._connection is not None
            and self._node_state(request, joins=True) is not None,
        )

    @unary
    async def AddPart(self, request: replicas_pb2.CopyPart) -> replicas_pb2.AddPartReply:
        accepted = self._written(lambda _: self._collect(request))
        return replicas_pb2.AddPartReply(accepted=accepted)

    @unary
    async def Release(self, request: replicas_pb2.ReleaseRequest) -> replicas_pb2.ReleaseReply:
        if request.generation == self.generation:
            self._node_states.set(
                active_standby.end_promise(self._node_states.node_state, request.term)
            )
            self.was_released = request.term == self._node_states.node_state.term
            self.released.set()
        return replicas_pb2.ReleaseReply()

    def _written(self, write: Callable[[sqlite3.Connection], bool]) -> bool:
        """Return the result of ``write``; False while the node is active, or its disk fails."""
        if self._connection is None:
            return False
        try:
            return write(self._connection)
        except Exception as error:
            self.disk_error = disk_error(error)
            if not self.disk_error:
                raise
            return False

    def _node_state(
        self, request: replicas_pb2.StoreRequest, *, joins: bool
    ) -> active_standby.NodeState | None:
        now_s = self._clock.now()
        return active_standby.accept(
            self._node_states.node_state, request.term, now_s, self._lease_s, snapshot=joins
        )

    def _collect(self, part: replicas_pb2.CopyPart) -> bool:
        """Add ``part`` to the copy; return False if that has to begin again."""
        if part.start != self._start:
            return False
        if part.offset:
            found = self._collected
            if found is None or found[:2] != (part.generation, part.records):
                return False
            if part.offset != found.size:
                return part.offset < found.size  # a repeated one
        self._stores.collect(self._name, part.data, first=not part.offset)
        size = part.offset + len(part.data)
        self._collected = _Collected(part.generation, part.records, size)
        return True

    def _accept(self, connection: sqlite3.Connection, request: replicas_pb2.StoreRequest) -> bool:
        """Store the records or the copy of ``request``, then promise; return False if refused."""
        copied = request.copy if request.HasField("copy") else None
        node_state = self._node_state(request, joins=copied is not None and copied.joins)
        if node_state is None:
            return False
        if copied is not None:
            if copied.start != self._start or not self._replace(request.generation, copied):
                return False
            last = copied.last_switchover
            self._node_states.set_last(
                Switchover(*(getattr(last, key) for key in Switchover._fields))
            )
            self.disk_error = ""
        else:
            follows = self.generation and request.generation == self.generation
            if not follows or request.first > self.stored + 1:
                return False
            new = request.records[self.stored + 1 - request.first :]
            if new:
                transactions.repeat(connection, new)
                self.stored += len(new)
                self.disk_error = ""
        self._node_states.set(node_state)
        self.was_released = False
        return True

    def _replace(self, generation: int, copied: replicas_pb2.Copy) -> bool:
        """Replace the database by the collected copy, unless a repeated request did so before."""
        if (generation, copied.records) <= (self.generation, self.stored):
            return (generation, copied.records) == (self.generation, self.stored)
        if self._collected != (generation, copied.records, copied.size):
            return False
        self.end()
        self._collected = None
        try:
            self._stores.replace(self._name)
        finally:
            self._open()
        self.generation, self.stored = generation, copied.records
        return True
