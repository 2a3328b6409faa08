"""Heartbeats between the hosts of pairs, and regular checks of all pairs of a process."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING

import grpc

from cluster.roles.agent.migration.context import MigrationContext
from cluster.rpc.errors import unary
from cluster.rpc.large_messages import drops_large
from cluster.rpc.v1 import pairs_pb2 as pb
from cluster.rpc.v1 import pairs_pb2_grpc
from cluster.runtime.network import Network, Plane, Stubs
from fusion.availability.fault_tolerance.silence import CHECKS_PER_TIMEOUT

if TYPE_CHECKING:
    from cluster.roles.agent.fault_tolerance.primary import Primary
    from cluster.roles.agent.fault_tolerance.standby import Standby

#: Planes of the heartbeats: a broken link of one of them is no reason for a takeover.
PLANES = (Plane.MANAGEMENT, Plane.MIGRATION)


class PairHeartbeats(pairs_pb2_grpc.PairPeersServicer):
    """Sends one message to each process with standbys of these primaries, while there are any.

    Checkpoints are signs of life, too: a pair whose last one is recent needs no message.
    """

    def __init__(
        self,
        context: MigrationContext,
        network: Network,
        primaries: Callable[[], Sequence[Primary]],
        standbys: Callable[[], Sequence[Standby]],
    ) -> None:
        self._clock = context.clock
        self._background = context.background
        self._process_of = context.surroundings.process_of
        self._primaries = primaries
        self._standbys = standbys
        self._network = network
        self._stubs = {it: Stubs(network, pairs_pb2_grpc.PairPeersStub, it) for it in PLANES}
        self._running = False

    def begin(self) -> None:
        """Check and send until there are no pairs."""
        if not self._running:
            self._running = True
            self._background.keep_running("watching pairs", self._watch)

    async def _watch(self) -> None:
        while True:
            primaries, standbys = self._primaries(), self._standbys()
            if not primaries and not standbys:
                self._running = False
                return
            for primary in primaries:
                primary.check()
            for standby in standbys:
                standby.check()
            silences = [each.silence for each in primaries] + [each.silence for each in standbys]
            gap_s = min(silence.check_s for silence in silences)
            self._send(primaries, 2 * gap_s)
            await self._clock.sleep(gap_s)

    def _send(self, primaries: Sequence[Primary], gap_s: float) -> None:
        """Send a heartbeat for the pairs without a sign of life for ``gap_s``."""
        now_s = self._clock.now()
        quiet: dict[str, list[Primary]] = {}
        for primary in primaries:
            if primary.silence.lasts_s(now_s) >= gap_s and now_s >= primary.beat_s + gap_s:
                primary.beat_s = now_s
                host = primary.request.copying.destination
                quiet.setdefault(self._process_of.get(host, host), []).append(primary)
        for process, pairs in quiet.items():
            for plane in PLANES:
                self._background.start("sending pair heartbeats", self._beat(plane, process, pairs))

    async def _beat(self, plane: Plane, process: str, pairs: Sequence[Primary]) -> None:
        request = pb.PairBeat(pairs=[pair.request.pair for pair in pairs])
        sent_s = self._clock.now()
        limit_s = CHECKS_PER_TIMEOUT * min(pair.silence.check_s for pair in pairs)
        try:
            reply = await self._stubs[plane][process].Beat(request, timeout=limit_s)
        except grpc.aio.AioRpcError:
            return
        known = set(reply.pairs)
        carries = plane is Plane.MIGRATION and not drops_large(
            self._network.channel(process, plane)
        )
        for pair in pairs:
            if pair.request.pair in known:
                pair.silence.hear(sent_s)
                pair.note_reached(sent_s)
                if carries:
                    pair.carried_s = max(pair.carried_s, sent_s)

    @unary
    async def Beat(self, request: pb.PairBeat) -> pb.PairBeat:
        named = set(request.pairs)
        known = [standby for standby in self._standbys() if standby.pair in named]
        for standby in known:
            standby.silence.hear(self._clock.now())
        return pb.PairBeat(pairs=[standby.pair for standby in known])
