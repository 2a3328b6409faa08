"""All pairs of the hosts of a process: their beginning, their heartbeats, and their end."""

from __future__ import annotations

from collections import OrderedDict
from collections.abc import AsyncIterator
from dataclasses import replace
from typing import TYPE_CHECKING, Any

import grpc

from cluster.roles.agent.fault_tolerance.context import PHASES, PairEnded, PairState
from cluster.roles.agent.fault_tolerance.heartbeats import PairHeartbeats
from cluster.roles.agent.fault_tolerance.request import ProtectionRequest
from cluster.roles.agent.fault_tolerance.stream import METHOD, SERVICE
from cluster.roles.agent.migration.arrival import read_offer
from cluster.roles.agent.migration.context import MigrationContext
from cluster.roles.agent.migration.framing import Data, Receive, add_to_server
from cluster.rpc.errors import details_of, status_of
from cluster.rpc.services import add_services
from cluster.rpc.v1 import agent_pb2 as pb
from cluster.rpc.v1 import migration_pb2
from cluster.runtime.log import Logger
from cluster.runtime.network import Network, Stubs
from fusion.availability.fault_tolerance.primary import Phase
from fusion.base.periods import ROUNDING_S
from fusion.errors import FusionError, NotFound, Refused
from fusion.vms.states import VmState, vm_number

if TYPE_CHECKING:
    from cluster.roles.agent.fault_tolerance.primary import Primary
    from cluster.roles.agent.fault_tolerance.standby import Standby

log = Logger(__name__)


#: Number of pairs that are kept after their end, for the VRM.
KEPT = 256


class AgentPairs:
    """Keeps pairs, each in a task of the agent, and their outcomes for a while."""

    def __init__(
        self, context: MigrationContext, standbys: Stubs[Receive], network: Network
    ) -> None:
        self._context = context
        self._standbys = standbys
        self._primaries: OrderedDict[tuple[str, str], Primary] = OrderedDict()  # by host and pair
        self._copies: OrderedDict[tuple[str, str], Standby] = OrderedDict()
        self._open_primaries: list[Primary] = []  # and some that have ended since the last check
        self._open_copies: list[Standby] = []
        self._heartbeats = PairHeartbeats(context, network, self.primaries, self.standbys)

    def primaries(self) -> list[Primary]:
        """Return the pairs under way whose primary is here."""
        self._open_primaries = _under_way(self._open_primaries)
        return self._open_primaries

    def standbys(self) -> list[Standby]:
        """Return the pairs under way whose standby is here."""
        self._open_copies = _under_way(self._open_copies)
        return self._open_copies

    # Requests of the VRM

    def protect(self, message: pb.ProtectVmRequest) -> VmState:
        """Begin the pair in ``message``, or join it. Raises ``FusionError`` if it is impossible."""
        from cluster.roles.agent.fault_tolerance.primary import Primary  # for the first pair

        context, key = self._context, (message.command.host, message.pair)
        if key in self._primaries:
            return VmState.RUNNING
        request = ProtectionRequest.of(message)
        copying, epoch = request.copying, request.epochs.before
        host, vm = copying.host, copying.vm
        copy = context.copies.get(host, vm)
        if copy is None:
            raise NotFound(f"VM {message.domain.vm} is not on host {host}; locate the VM first")
        if copy.epoch != epoch:
            raise Refused(f"{copy} is at epoch {copy.epoch} on host {host}, not {epoch}")
        if not copy.until_s:
            raise Refused(f"{copy} has no volume on an array that could decide which host owns it")
        if self._of_vm(host, vm) is not None:
            raise Refused(f"{copy} already has a standby")
        state = context.host_group.state(host, vm)
        if state is not VmState.RUNNING:
            raise Refused(f"{copy} is {state}; only running VMs can be protected")
        follow = self._standbys[copying.destination]
        with context.host_group.change() as fleet:
            spec = fleet.spec(host, vm)  # the VRM may have changed it since the request
            ram = fleet.memories.take(host, vm, spec)
        request = replace(request, copying=replace(copying, spec=spec))
        primary = self._primaries[key] = Primary(request, copy, ram, context, follow)
        self._open_primaries = [*self._open_primaries, primary]
        primary.begin()
        self._heartbeats.begin()
        _trim(self._primaries)
        return state

    async def end(self, host: str, pair: str) -> VmState:
        """Make a VM its primary's alone; return once its home array has agreed.

        Raises ``Refused`` if the standby has taken it over.
        """
        primary = self._primaries.get((host, pair))
        if primary is None:
            raise NotFound(f"pair {pair!r} not found on host {host}")
        await self._end(primary, "the VRM ended it")
        return VmState.RUNNING

    def switch(self, host: str, pair: str) -> VmState:
        """Have the standby of a protected VM take over. Raises ``Refused`` if it cannot."""
        primary = self._primaries.get((host, pair))
        if primary is None:
            raise NotFound(f"pair {pair!r} not found on host {host}")
        if primary.state.phase is not Phase.PROTECTED:
            raise Refused(f"{primary.copy} doesn't have a fully synced standby")
        primary.switch("the VRM requested it")
        return VmState.RUNNING

    async def follow(self, request: pb.FollowPairRequest) -> pb.PairProgress:
        """Return the state of a pair, at a change or after a heartbeat interval."""
        key = request.host, request.pair
        primary, standby = self._primaries.get(key), self._copies.get(key)
        found = primary or standby
        if found is None:
            raise NotFound(f"pair {request.pair!r} not found on host {request.host}")
        state = found.state
        if PHASES[state.phase] == request.known and not state.phase.ended:
            await _next_change(state, self._context)
        progress = pb.PairProgress(
            phase=PHASES[state.phase], epoch=state.epoch, reason=state.reason
        )
        if primary is not None:
            progress.standby_failed = primary.standby_failed
            progress.figures.CopyFrom(primary.figures_message())
        elif standby is not None and (takeover := standby.takeover()):
            progress.takeover.CopyFrom(takeover)
        return progress

    async def leave(self, host: str, vm: int) -> None:
        """Make a protected VM its host's alone, before an order stops or changes it.

        Otherwise its standby might continue it later. Raises ``Refused`` if that was faster.
        """
        primary = self._of_vm(host, vm)
        if primary is not None:
            await self._end(primary, "a command is changing the VM")

    def supersede(self, host: str, vm: str, epoch: int) -> None:
        """Drop a standby of ``vm`` that is to start on ``host`` at a later epoch."""
        for standby in self.standbys():
            if (standby.host, standby.vm) == (host, vm_number(vm)) and standby.epoch < epoch:
                standby.end(f"the VM is about to start here at epoch {epoch}")

    def make_way(self, begin: migration_pb2.Begin) -> None:
        """Drop a standby here whose VM is offered to its host at a later epoch.

        The pair has ended then, but its end may arrive later than the offer. A standby that is
        taking over is left to the home array.
        """
        for standby in self.standbys():
            here = (standby.host, standby.vm) == (begin.destination, vm_number(begin.vm))
            if here and standby.epoch < begin.epoch_there and not standby.is_taking_over:
                standby.end("the VM no longer has a standby")

    def end_host(self, host: str) -> None:
        """Forget all pairs of ``host``, which has lost its power."""
        for key in [key for key in self._copies if key[0] == host]:
            self._copies.pop(key).end(f"host {host} lost power")
        for key in [key for key in self._primaries if key[0] == host]:
            self._primaries.pop(key).cancel()

    def _of_vm(self, host: str, vm: int) -> Primary | None:
        """Return the pair under way of a VM on ``host``."""
        for primary in self.primaries():
            if (primary.copy.host, primary.copy.vm) == (host, vm):
                return primary
        return None

    async def _end(self, primary: Primary, reason: str) -> None:
        primary.end(PairEnded(reason))
        await primary.state.wait_until_ended()
        if primary.state.phase is Phase.LOST:
            raise Refused(f"{primary.copy} is no longer here: {primary.state.reason}")

    # Standbys

    def register(self, server: grpc.aio.Server) -> None:
        """Answer primaries and their heartbeats on ``server``."""
        add_to_server(self.receive, server, SERVICE, METHOD)
        add_services(server, self._heartbeats)

    async def receive(self, _: AsyncIterator[migration_pb2.Outgoing | Data], context: Any) -> None:
        """Follow a primary over a call from its host."""
        try:
            await self._receive(context)
        except FusionError as error:
            await context.abort(status_of(error), details_of(error))

    async def _receive(self, call: Any) -> None:
        from cluster.roles.agent.fault_tolerance.standby import Standby  # for the first offer

        begin = await read_offer(call, self._context, "a pair")
        standby = Standby(begin, self._context)
        self.make_way(begin)
        standby.reserve_room()
        self._copies[standby.host, standby.pair] = standby
        self._open_copies = [*self._open_copies, standby]
        self._heartbeats.begin()
        _trim(self._copies)
        await standby.follow(call)


def _under_way[Pair: ("Primary", "Standby")](pairs: list[Pair]) -> list[Pair]:
    """Return ``pairs`` without those that have ended; the same list if none has."""
    for pair in pairs:
        if pair.state.phase.ended:
            return [pair for pair in pairs if not pair.state.phase.ended]
    return pairs


def _trim(pairs: OrderedDict[tuple[str, str], Any]) -> None:
    """Forget the oldest pairs that have ended, if there are too many."""
    while len(pairs) > KEPT and next(iter(pairs.values())).state.phase.ended:
        pairs.popitem(last=False)


async def _next_change(state: PairState, context: MigrationContext) -> None:
    """Wait for an interval at most. While the pair is protected, waits end at its multiples.

    Otherwise the latency of each call would shift the instants at which the VRM checks the pair.
    """
    limit_s = context.interval_s
    if state.phase is Phase.PROTECTED:
        limit_s -= (context.clock.now() + ROUNDING_S) % limit_s - ROUNDING_S
    try:
        async with context.clock.timeout(limit_s):
            await state.next_change()
    except TimeoutError:
        pass
