"""Offers for bulk transfers between the hosts of different processes."""

from __future__ import annotations

from collections import deque
from collections.abc import AsyncIterator, Callable, Iterable
from typing import Any, NamedTuple

import grpc
import numpy as np

from cluster.roles.agent.host.schedule import Signal
from cluster.roles.agent.networks.parts import NetworkContext
from cluster.rpc.v1 import flows_pb2 as pb
from cluster.rpc.v1 import flows_pb2_grpc
from cluster.runtime.log import Logger
from cluster.runtime.network import Plane, Stubs
from fusion.networks.shaping.ports import Offers
from fusion.networks.shaping.published import OfferChanges, PeerOffers, PublishedOffers

log = Logger(__name__)


class PeerOffer(NamedTuple):
    """Last offer of another process for a transfer."""

    most_bps: float
    priority: int
    weight: float
    left_bits: float


class _Watcher:
    """Call of another process, with the messages that it has not read yet."""

    def __init__(self) -> None:
        self.waiting: deque[pb.TransferOffers] = deque()
        self.signal = Signal()

    def send(self, message: pb.TransferOffers) -> None:
        self.waiting.append(message)
        self.signal.set()


class BulkPeers(flows_pb2_grpc.FlowsServicer):
    """Exchanges offers with other processes, in a call in each direction for every pair of them.

    An offer is valid as long as the call that brought it. So nothing is left of a process that died
    or became unreachable, and one that restarts gets all offers again. There are messages only
    after changes.

    ``process`` is the name by which others call this one. ``changed`` is called when transfers were
    added or withdrawn at the other end, and ``offered`` with the new values of others.
    """

    def __init__(
        self,
        context: NetworkContext,
        process: str,
        changed: Callable[[], None],
        offered: Callable[[Offers], None],
    ) -> None:
        self._process = process
        self._clock = context.clock
        self._background = context.background
        self._interval_s = context.interval_s
        self._stubs = Stubs(context.network, flows_pb2_grpc.FlowsStub, Plane.SERVICE)
        self._changed, self._offered = changed, offered
        self._published = PublishedOffers()
        self._watchers: dict[str, _Watcher] = {}
        self._wanted: dict[str, None] = {}  # processes with transfers from here
        self._watched: dict[str, None] = {}  # those with a call from here
        self._numbers: dict[str, int] = {}
        #: Valid offers by process and transfer; read-only.
        self.offers: dict[str, dict[int, PeerOffer]] = {}

    def number(self, process: str) -> int:
        """Return the number of a process in ``PeerOffers``."""
        return self._numbers.setdefault(process, len(self._numbers))

    # Offers of these hosts

    def publish(self, offers: PeerOffers) -> None:
        """Publish ``offers`` instead of all earlier ones."""
        changes = self._published.update(offers)
        if not len(changes.changed) and not len(changes.withdrawn):
            return
        for process, watcher in self._watchers.items():
            peer = self.number(process)
            mine = OfferChanges(*(each.of(each.peer == peer) for each in changes))
            if len(mine.changed) or len(mine.withdrawn):
                watcher.send(_to_message(mine))

    async def WatchOffers(
        self, request: pb.WatchOffersRequest, _: Any
    ) -> AsyncIterator[pb.TransferOffers]:
        watcher, process = _Watcher(), request.process
        self._watchers[process] = watcher
        every = self._published.to(self.number(process))
        watcher.send(_to_message(OfferChanges(every, every.of(np.zeros(0, np.int64)))))
        self._watch(process)
        try:
            while True:
                await watcher.signal.wait()
                while watcher.waiting:
                    yield watcher.waiting.popleft()
        finally:
            if self._watchers.get(process) is watcher:
                del self._watchers[process]

    # Offers of others

    def want(self, processes: Iterable[str]) -> None:
        """Watch ``processes``, which have transfers from here, and those that watch this one."""
        self._wanted = dict.fromkeys(processes)
        for process in self._wanted:
            self._watch(process)

    def _watch(self, process: str) -> None:
        if process not in self._watched:
            self._watched[process] = None
            self._background.start(f"watching transfers of {process}", self._keep_watch(process))

    async def _keep_watch(self, process: str) -> None:
        """Read the offers of a process, and call it again as long as that has a purpose."""
        try:
            while process in self._wanted or process in self._watchers:
                try:
                    await self._read_offers(process)
                except grpc.aio.AioRpcError as failure:
                    log.info("transfers wait", process=process, code=failure.code().name)
                finally:
                    if self.offers.pop(process, None):
                        self._changed()
                await self._clock.sleep(self._interval_s)
        finally:
            del self._watched[process]

    async def _read_offers(self, process: str) -> None:
        call = self._stubs[process].WatchOffers(pb.WatchOffersRequest(process=self._process))
        offers = self.offers[process] = {}
        async for message in call:
            before = len(offers)
            for transfer in message.withdrawn:
                offers.pop(transfer, None)
            changed = len(offers) != before or 0.0 in message.left_bits
            before = len(offers)
            columns = (message.most_bps, message.priority, message.weight, message.left_bits)
            offers.update(zip(message.transfer, map(PeerOffer, *columns), strict=True))
            if changed or len(offers) != before:
                self._changed()
            self._offered(_from_message(message))


def _to_message(changes: OfferChanges) -> pb.TransferOffers:
    changed = changes.changed
    return pb.TransferOffers(
        transfer=changed.transfer.tolist(),
        most_bps=changed.most_bps.tolist(),
        priority=changed.priority.tolist(),
        weight=changed.weight.tolist(),
        left_bits=changed.left_bits.tolist(),
        withdrawn=changes.withdrawn.transfer.tolist(),
    )


def _from_message(message: pb.TransferOffers) -> Offers:
    return Offers(
        np.array(message.transfer, np.int64),
        np.array(message.most_bps, np.float64),
        np.array(message.priority, np.int64),
        np.array(message.weight, np.float64),
    )
