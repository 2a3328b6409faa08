"""Migrations of a process: those under way out of its hosts, and the arriving ones."""

from __future__ import annotations

import asyncio
from collections import OrderedDict, deque
from collections.abc import AsyncIterator, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple

import grpc

from cluster.roles.agent.host.host_group import PoweredOff
from cluster.roles.agent.migration.arrival import read_offer
from cluster.roles.agent.migration.context import MigrationContext
from cluster.roles.agent.migration.framing import Data, add_to_server
from cluster.roles.agent.migration.progress import ProgressFeed
from cluster.roles.agent.migration.request import MigrationRequest
from cluster.rpc.errors import details_of, status_of
from cluster.rpc.v1 import agent_pb2
from cluster.rpc.v1 import migration_pb2 as pb
from cluster.runtime.hooks import Event
from cluster.runtime.log import Logger
from cluster.runtime.quiet import SkipConditions
from fusion.errors import FusionError, NotFound, Refused
from fusion.vms.states import VmState, vm_id

if TYPE_CHECKING:
    from cluster.roles.agent.migration.incoming import IncomingMigration
    from cluster.roles.agent.migration.outgoing import OutgoingMigration

log = Logger(__name__)

#: Number of outcomes that are kept.
KEPT = 1024


class _KnownMigration(NamedTuple):
    """Migration out of a host, kept after its end without the guest's memory."""

    host: str
    vm: int
    progress: ProgressFeed
    task: asyncio.Task[None]
    is_cancelled: bool = False


class AgentMigrations:
    """Runs requested migrations, keeps their outcomes, and receives VMs.

    Each migration runs in a task of the agent, so that it does not end when a caller stops waiting.
    """

    def __init__(self, context: MigrationContext) -> None:
        self._context = self.context = context
        self._known: OrderedDict[str, _KnownMigration] = OrderedDict()  # also ended ones
        self._outgoing: dict[str, OutgoingMigration] = {}  # by migration
        self._incoming: dict[tuple[str, int], IncomingMigration] = {}  # by host and VM
        self._refused: deque[tuple[str, str]] = deque(maxlen=KEPT)  # by host and migration
        #: Called with each offer, to release what an earlier copy of the VM holds here.
        self.make_way = Event[[pb.Begin]]()

    # Present migrations

    @property
    def outgoing(self) -> Sequence[OutgoingMigration]:
        """Migrations under way out of hosts of this process."""
        return list(self._outgoing.values())

    @property
    def incoming(self) -> Sequence[IncomingMigration]:
        """Migrations under way to hosts of this process."""
        return list(self._incoming.values())

    def add_skip_conditions(self, conditions: SkipConditions) -> None:
        """Ask both ends: a migration goes on even if the VRM with its task is dead."""
        for outgoing in self.outgoing:
            outgoing.add_skip_conditions(conditions)
        for incoming in self.incoming:
            incoming.add_skip_conditions(conditions)

    # At the source

    def begin(self, message: agent_pb2.MigrateVmRequest) -> VmState:
        """Start the migration in ``message``, or join it if it has started already.

        Raises ``FusionError`` if it is impossible: then nothing has changed.
        """
        from cluster.roles.agent.migration.outgoing import OutgoingMigration  # for the first order

        if message.migration in self._known:
            return self._state(self._known[message.migration])
        request = MigrationRequest.of(message)
        copy = self._context.copies.get(request.host, request.vm)
        if copy is None:
            raise NotFound(f"VM {message.vm} is not on host {request.host}; locate the VM first")
        if copy.epoch != request.epoch:
            raise Refused(
                f"{copy} is at epoch {copy.epoch} on host {request.host}, but the migration was "
                f"for epoch {request.epoch}"
            )
        if not copy.until_s:
            raise Refused(f"{copy} has no volume on an array that could hand it over")
        with self._context.host_group.change() as fleet:
            state = fleet.migrations.begin_migration(request.host, request.vm)
            ram = fleet.memories.take(request.host, request.vm, request.spec)
        outgoing = self._outgoing[request.migration] = OutgoingMigration(
            request, copy, ram, self._context
        )
        task = self._context.background.start(
            f"migration {request.migration}", outgoing.run(), host=request.host
        )
        self._known[request.migration] = _KnownMigration(
            request.host, request.vm, outgoing.progress, task
        )
        task.add_done_callback(lambda _: self._end_outgoing(request.migration))
        self._count()
        return state

    async def cancel(self, request: agent_pb2.CancelMigrationRequest) -> VmState:
        """Cancel a migration at either of its hosts, and return once it has ended.

        Raises ``NotFound``, and ``Refused`` if it is too late. A migration that is unknown to this
        host is refused if it arrives later, since its request may still be under way.
        """
        known = self._known.get(request.migration)
        if known is None or known.host != request.command.host:
            return self._refuse(request)
        if not known.is_cancelled:  # the VRM repeats a request that may have been lost
            outgoing = self._outgoing.get(request.migration)
            if outgoing is None:
                raise Refused(
                    f"migration {request.migration} has ended; there is nothing to cancel"
                )
            outgoing.cancel()
            self._known[request.migration] = known._replace(is_cancelled=True)
        await asyncio.wait([known.task])
        return self._state(known)

    def _refuse(self, request: agent_pb2.CancelMigrationRequest) -> VmState:
        """Drop the incomplete copy of an arriving VM, and refuse its migration from now on."""
        host, migration = request.command.host, request.migration
        self._refused.append((host, migration))
        for incoming in self.incoming:
            if (incoming.host, incoming.migration) == (host, migration):
                if incoming.deciding is not None:
                    raise Refused(f"VM {request.vm} is being handed over to host {host}")
                incoming.drop(Refused(f"the VRM aborted migration {migration}"))
                return VmState.STOPPED
        raise NotFound(f"migration {migration!r} is not in progress to or from host {host}")

    async def watch(self, migration: str) -> AsyncIterator[agent_pb2.MigrationProgress]:
        """Yield the progress of a migration until its outcome.

        Raises ``NotFound``, also if the host loses its power in the meantime.
        """
        clock, interval_s = self._context.clock, self._context.interval_s
        async for message in self._find(migration).progress.follow(clock, interval_s):
            self._find(migration)
            yield message

    # At the destination

    def register(self, server: grpc.aio.Server) -> None:
        """Answer ``Migration.Receive`` on ``server``."""
        add_to_server(self.receive, server)

    async def receive(self, _: AsyncIterator[pb.Outgoing | Data], context: Any) -> None:
        """Receive a VM over a call from its source."""
        try:
            await self._receive(context)
        except FusionError as error:
            await context.abort(status_of(error), details_of(error))

    async def _receive(self, call: Any) -> None:
        from cluster.roles.agent.migration.incoming import IncomingMigration  # for the first offer

        begin = await read_offer(call, self._context, "a migration")
        incoming = IncomingMigration(begin, self._context)
        if (incoming.host, incoming.migration) in self._refused:
            raise Refused(f"the VRM aborted migration {incoming.migration}")
        self.make_way(begin)
        incoming.reserve_room()
        self._incoming[incoming.host, incoming.vm] = incoming
        self._count()
        try:
            await incoming.run(call)
        finally:
            if incoming.deciding is None or incoming.deciding.done():
                self._end_incoming(incoming)
            else:  # the source ended the call before the decision
                incoming.deciding.add_done_callback(lambda _: self._end_incoming(incoming))

    # Ends from outside

    def supersede(self, host: str, vm: str, epoch: int) -> None:
        """Drop an arriving ``vm`` if it is to start here at a later epoch."""
        for incoming in self.incoming:
            if (incoming.host, vm_id(incoming.vm)) == (host, vm) and incoming.epoch < epoch:
                incoming.drop(Refused(f"VM {vm} is about to start on host {host} at epoch {epoch}"))

    def end(self, host: str) -> None:
        """Drop all migrations of ``host``, which has lost its power."""
        for migration, known in list(self._known.items()):
            if known.host == host:
                del self._known[migration]
                self._outgoing.pop(migration, None)
                known.task.cancel()
                known.progress.changed()
        for incoming in self.incoming:
            if incoming.host == host:
                incoming.drop(PoweredOff(host))
        self._count()

    # Internals

    def _find(self, migration: str) -> _KnownMigration:
        known = self._known.get(migration)
        if known is None:
            raise NotFound(
                f"migration {migration!r} is unknown here; its home array has the outcome"
            )
        return known

    def _state(self, known: _KnownMigration) -> VmState:
        try:
            return self._context.host_group.guest(known.host, known.vm)[0]
        except NotFound:
            return VmState.STOPPED

    def _end_outgoing(self, migration: str) -> None:
        self._outgoing.pop(migration, None)
        known = self._known.get(migration)
        if known is not None and not known.progress.ended:  # it failed unexpectedly
            del self._known[migration]  # only the home array has the outcome; watchers ask there
            known.progress.changed()
        while len(self._known) > KEPT and next(iter(self._known)) not in self._outgoing:
            self._known.popitem(last=False)
        self._count()

    def _end_incoming(self, incoming: IncomingMigration) -> None:
        if self._incoming.get((incoming.host, incoming.vm)) is incoming:
            del self._incoming[incoming.host, incoming.vm]
        self._count()

    def _count(self) -> None:
        under_way = self._context.counters.migrations.under_way
        under_way["out"], under_way["in"] = len(self._outgoing), len(self._incoming)
