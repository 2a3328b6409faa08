"""Moves of VMs between hosts: what they take along, and the announcements to their peers."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

import grpc
from google.protobuf.message import DecodeError

from cluster.roles.agent.host.schedule import Signal
from cluster.roles.agent.traffic.context import TrafficContext
from cluster.rpc.request_results import results_from_message, results_to_message
from cluster.rpc.v1 import traffic_pb2 as pb
from cluster.rpc.v1.traffic_pb2_grpc import HostTrafficStub
from cluster.runtime.clock import calendar_s
from cluster.runtime.log import Logger
from cluster.runtime.network import Plane, Stubs
from fusion.errors import FusionError
from fusion.networks.traffic.results import RequestResults

log = Logger(__name__)

#: Number of calls to a process that does not answer. Later, its VMs get no answer and ask the VRM.
ATTEMPTS = 3


class TrafficStates:
    """Results of the requests of VMs, and the locations of their peers, which go with them.

    So a VM that arrives needs no VRM to go on, and its peers learn where it is.
    """

    def __init__(self, context: TrafficContext, results: RequestResults) -> None:
        self._context = context
        self._index = context.surroundings.traffic_index
        self._results = results
        self._stubs = Stubs(context.network, HostTrafficStub, Plane.SERVICE)
        self._arrived: dict[str, None] = {}
        self._departed: set[str] = set()
        self._signal = Signal()

    def export(self, vm: str) -> bytes:
        """Return the state of a VM that leaves these hosts."""
        self._departed.add(vm)
        state = pb.TrafficState(peers=self._known_locations(self._index.partners.get(vm, ())))
        rows = self._results.rows_of(self._index.requests_of.get(vm, ()))
        if len(rows):
            results = self._results.read(rows, calendar_s(self._context.clock))
            state.results.CopyFrom(results_to_message(results))
        return state.SerializeToString()

    def restore(self, host: str, number: int, vm: str, state: bytes) -> None:
        """Continue with the state of a VM that arrived or starts on ``host``."""
        if vm not in self._index.partners:
            return
        copy = self._context.copies.get(host, number)
        epoch = 0 if copy is None else copy.epoch
        for pair in self._index.requests_of.get(vm, ()):
            self._results.begin(self._results.row(pair), epoch)
        try:
            found = pb.TrafficState.FromString(state)
            results = results_from_message(found.results, len(self._context.requests))
            self._context.peers.note(found.peers)
        except (DecodeError, FusionError) as problem:
            log.warning("request results didn't arrive", vm=vm, reason=str(problem))
        else:
            self._results.restore(results, epoch, calendar_s(self._context.clock))
        self._departed.discard(vm)
        self._announce(vm)

    def receive_announcement(self, announced: Sequence[pb.Peer]) -> list[pb.Peer]:
        """Note where VMs have arrived. Return the locations of their peers that have left here.

        Two peers that leave at once announce themselves only here, and would miss each other.
        """
        self._context.peers.note(announced)
        partners = {other for vm in announced for other in self._index.partners.get(vm.name, ())}
        return self._known_locations(sorted(partners & self._departed))

    def _known_locations(self, vms: Iterable[str]) -> list[pb.Peer]:
        found = [self._context.peers.message(vm) for vm in vms]
        return [peer for peer in found if peer is not None and peer.host]

    def _announce(self, vm: str) -> None:
        self._arrived[vm] = None
        self._signal.set()

    async def keep_announcing(self) -> None:
        """Announce VMs that arrived or started here to the processes of their peers."""
        peers = self._context.peers
        while True:
            await self._signal.wait()
            arrived, self._arrived = self._arrived, {}
            news: dict[str, dict[str, pb.Peer]] = {}
            for vm in arrived:
                message = peers.message(vm)
                hosts = [peers.host_of(other) for other in self._index.partners[vm]]
                for process in {peers.process_of(host): None for host in hosts if host}:
                    if message is not None:
                        news.setdefault(process, {})[vm] = message
            for process, found in news.items():
                request = pb.AnnouncePeersRequest(peers=found.values())
                if process == self._context.party:
                    peers.note(request.peers)
                else:
                    self._context.background.start("announcing VMs", self._send(process, request))

    async def _send(self, process: str, request: pb.AnnouncePeersRequest) -> None:
        stub = self._stubs[process]
        for _ in range(ATTEMPTS):
            try:
                reply = await stub.AnnouncePeers(request, timeout=self._context.interval_s)
            except grpc.aio.AioRpcError as failure:
                code = failure.code().name
            else:
                self._follow(reply.departed, request.peers)
                return
            await self._context.clock.sleep(self._context.interval_s)
        log.info("announcement failed", process=process, vms=len(request.peers), code=code)

    def _follow(self, departed: Sequence[pb.Peer], announced: Sequence[pb.Peer]) -> None:
        """Announce VMs again if any of their peers is not where it was thought to be."""
        peers = self._context.peers
        assumed = {peer.name: peers.host_of(peer.name) for peer in departed}
        peers.note(departed)
        if any(peers.host_of(vm) != host for vm, host in assumed.items()):
            for peer in announced:
                self._announce(peer.name)
