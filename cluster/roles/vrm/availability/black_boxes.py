"""Black boxes of lost hosts: the VRM stores the newest copy beside their failovers."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

import grpc

from cluster.roles.vrm.availability.black_box_log import BlackBoxLog, StoredBox
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.failover_log import Failover, FailoverCause
from cluster.roles.vrm.inventory.records import Host
from cluster.rpc.errors import unary
from cluster.rpc.v1 import black_boxes_pb2 as pb
from cluster.rpc.v1.black_boxes_pb2_grpc import BlackBoxesServicer, BlackBoxesStub
from cluster.runtime.network import Network, Plane, Stubs
from cluster.telemetry.black_boxes.journal import FILE_S, Source
from fusion.spec import Datacenter

#: Times that a silent array is asked, with pauses that double.
ATTEMPTS = 7

#: Hosts in one request, whose answer has to fit into a message.
HOSTS_AT_ONCE = 100


class LostBlackBoxes(BlackBoxesServicer):
    """Records the loss of a host with its failovers, and fetches its black box afterwards.

    No failover waits for that. Where no array has a copy, the host gives its file once it returns.
    """

    def __init__(self, core: Core, datacenter: Datacenter, network: Network) -> None:
        self._core = core
        self._arrays = [array.name for array in datacenter.arrays]
        self._limit_s = datacenter.renewal_s
        self._stubs = {
            Source.ARRAY: Stubs(network, BlackBoxesStub, Plane.STORAGE),
            Source.HOST: Stubs(network, BlackBoxesStub),
        }
        self._new: list[StoredBox] = []
        #: Stored copies; read-only.
        self.log = BlackBoxLog(core.store)
        core.hooks.host_dead.follow(self._note_dead)
        core.hooks.host_ready.follow(self._note_return)
        core.hooks.serving.follow(self._resume)
        core.published.serve(self)
        text = "Recorded host losses that the VRM has no black box for"
        core.published.gauge("fusion_vrm_black_boxes_missing", text, lambda: len(self._lacking()))

    # Losses

    def _note_dead(self, host: Host) -> None:
        """Record a loss, unless it is on record: each new run of the VRM finds a dead host."""
        last = self._last(host, host.incarnation)
        reported_s = self._core.inventory.last_report_s(host)
        if (
            last is None
            or last.copy.loss.cause != FailoverCause.DEAD
            or reported_s > last.copy.loss.found_s
        ):
            self._add(host, host.incarnation, FailoverCause.DEAD)

    def note_failover(self, failover: Failover) -> None:
        """Name a new failover in the record of its loss."""
        if failover.cause is FailoverCause.GUEST_FAULT:
            return
        host, incarnation, cause = failover.from_host, failover.incarnation, failover.cause
        box = self._last(host, incarnation)
        is_new = box is None or (
            cause is not FailoverCause.HALTED  # an incarnation ends only once
            and (
                box.copy.loss.cause != cause or failover.detected_s - box.copy.loss.found_s > FILE_S
            )
        )
        if is_new and incarnation:
            box = self._add(host, incarnation, cause)
        if box is not None:
            box.copy.loss.failovers.append(failover.number)
            self.log.save(box)

    def _last(self, host: Host, incarnation: int) -> StoredBox | None:
        boxes = reversed(self.log.of(host.name))
        return next((box for box in boxes if box.copy.incarnation == incarnation), None)

    def _add(self, host: Host, incarnation: int, cause: FailoverCause) -> StoredBox:
        box = self.log.add(host.name, incarnation, cause, self._core.clock.now())
        if not self._new:
            self._core.spawn(self._fetch_new())
        self._new.append(box)
        return box

    # Copies

    def _lacking(self) -> list[StoredBox]:
        return [box for box in self.log.all() if not box.copy.HasField("journal")]

    def _resume(self) -> None:
        self._fetch(self._lacking())

    async def _fetch_new(self) -> None:
        """Fetch the boxes of all hosts that were lost at once."""
        boxes, self._new = self._new, []
        self._fetch(boxes)

    def _fetch(self, boxes: Sequence[StoredBox]) -> None:
        for first in range(0, len(boxes), HOSTS_AT_ONCE):
            for array in self._arrays:
                self._core.spawn(self._fetch_from(array, boxes[first : first + HOSTS_AT_ONCE]))

    async def _fetch_from(self, array: str, boxes: Sequence[StoredBox]) -> None:
        hosts = [*dict.fromkeys(box.copy.host for box in boxes)]
        for attempt in range(ATTEMPTS):
            reply = await self._ask(Source.ARRAY, array, hosts)
            if reply is not None:
                self._store(boxes, reply.copies, f"array {array}")
                break
            await self._core.clock.sleep(self._limit_s * 2**attempt)
        # A host may have been removed since its box was recorded.
        for host in filter(None, map(self._core.inventory.known_host, hosts)):
            if host.reachable:  # it has returned already, or has only lost its storage
                self._note_return(host)

    def _note_return(self, host: Host) -> None:
        boxes = [box for box in self.log.of(host.name) if not box.copy.HasField("journal")]
        if boxes:
            self._core.spawn(self._fetch_file(host.name, boxes))

    async def _fetch_file(self, host: str, boxes: Sequence[StoredBox]) -> None:
        reply = await self._ask(Source.HOST, host, [host])
        if reply is not None:
            self._store(boxes, reply.copies, "the host")

    def _store(
        self, boxes: Sequence[StoredBox], copies: Sequence[pb.BlackBoxCopy], origin: str
    ) -> None:
        """Store the ``copies`` that are newer, unless they begin after the loss."""
        found = {(copy.host, copy.incarnation): copy.journal for copy in copies}
        with self._core.store.transaction():
            for box in boxes:
                stored = box.copy
                journal = found.get((stored.host, stored.incarnation))
                if journal is None or journal.from_s > stored.loss.found_s:
                    continue
                if journal.until_s > stored.journal.until_s:
                    stored.journal.CopyFrom(journal)
                    stored.origin = origin
                    self.log.save(box)

    async def _ask(
        self, kind: Source, party: str, hosts: Sequence[str]
    ) -> pb.ReadBlackBoxesReply | None:
        request = pb.ReadBlackBoxesRequest(hosts=hosts)
        try:
            reply: pb.ReadBlackBoxesReply = await self._stubs[kind][party].ReadBlackBoxes(
                request, timeout=self._limit_s
            )
        except grpc.aio.AioRpcError:
            return None
        return reply

    # Operators

    @unary
    async def ReadBlackBoxes(self, request: pb.ReadBlackBoxesRequest) -> pb.ReadBlackBoxesReply:
        hosts = [self._core.inventory.recorded_host(name) for name in dict.fromkeys(request.hosts)]
        names = [host.name for host in hosts]
        asked = [(Source.ARRAY, array, names) for array in self._arrays if names]
        asked += [(Source.HOST, host.name, [host.name]) for host in hosts if host.reachable]
        replies = await asyncio.gather(*(self._ask(*question) for question in asked))
        found = pb.ReadBlackBoxesReply(
            copies=[box.copy for name in names for box in self.log.of(name)]
        )
        for (kind, party, _), reply in zip(asked, replies, strict=True):
            if reply is None:
                found.missing.append(f"{kind} {party} is not responding")
            else:
                found.MergeFrom(reply)
        return found
