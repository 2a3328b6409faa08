"""Copies of black boxes at an array: they arrive with renewals, and outlive their hosts."""

from __future__ import annotations

from dataclasses import dataclass
from weakref import WeakValueDictionary

from cluster.rpc.errors import unary
from cluster.rpc.v1 import black_boxes_pb2 as pb
from cluster.rpc.v1.black_boxes_pb2_grpc import BlackBoxesServicer
from cluster.rpc.v1.storage_pb2 import RenewReply, RenewRequest
from cluster.telemetry.black_boxes.journal import INCARNATIONS, Source, copies_in, end_of
from fusion.errors import InvalidInput


@dataclass(slots=True, weakref_slot=True, eq=False)
class _Base:
    """Part that many journals of a process share."""

    older: bytes


_NO_BASE = _Base(b"")


@dataclass(slots=True, eq=False)
class _Copy:
    """Newest journal of a series of equal renewals, which all have the same ``reply``.

    All hosts of these renewals share this object, so one assignment updates the copy of each.
    """

    reply: RenewReply
    base: _Base
    journal: bytes
    until_s: float


class ArrayBlackBoxes(BlackBoxesServicer):
    """Newest journal of the last incarnations of each host, in memory, as heartbeats are.

    A dead host cannot be asked for its black box, so each renewal of leases carries the recent
    journal of its process. For each renewal, the array calls ``take_from``, then grants the leases,
    and then calls ``keep`` with the reply.

    Without its journal, a renewal nearly always equals the previous one of its process: it has the
    same hosts, incarnations, VMs and base. Such renewals form a *series*, for which only the
    journal has to be replaced, however many hosts the process has.

    Journals are decoded only when they are read.
    """

    def __init__(self, array: str) -> None:
        self._array = array
        self._series: dict[str, _Copy] = {}  # by the first host of its renewals
        self._copies: dict[str, dict[int, _Copy]] = {}  # by host and incarnation
        self._bases = WeakValueDictionary[int, _Base]()  # by checksum, while copies need them

    @staticmethod
    def take_from(request: RenewRequest) -> tuple[bytes, bytes]:
        """Remove the parts of a journal from a renewal, which then usually equals the last one."""
        parts = request.black_box, request.black_box_older
        request.black_box = request.black_box_older = b""
        return parts

    def keep(self, parts: tuple[bytes, bytes], request: RenewRequest, reply: RenewReply) -> None:
        """Keep a journal for the hosts that ``request`` names, unless a newer one is here.

        The storage service has already compared ``request`` with the previous renewal, and reuses
        the same ``reply`` object only if they are equal. So the identity of ``reply`` proves that a
        series goes on, without a second comparison. Equality would not: replies can be equal
        although an incarnation has changed. Any other reply is recorded for each host, and gets the
        checksum of the base if the array has that.
        """
        journal, older = parts
        if not journal or not request.host:
            return
        until_s, series = end_of(journal), self._series.get(request.host[0])
        if series is not None and series.reply is reply:
            if until_s >= series.until_s:
                series.journal, series.until_s = journal, until_s
            return
        base = self._bases.get(request.black_box_base) if request.black_box_base else _NO_BASE
        if base is None:
            if not older:  # this array has restarted: the next renewal has it
                reply.black_box_base = 0
                return
            base = self._bases[request.black_box_base] = _Base(older)
        reply.black_box_base = request.black_box_base
        copy = _Copy(reply, base, journal, until_s)
        newest = True
        for host, incarnation in zip(request.host, request.incarnation, strict=True):
            self._series.pop(host, None)
            copies = self._copies.setdefault(host, {})
            if until_s >= copies.get(incarnation, copy).until_s:
                copies[incarnation] = copy
            else:
                newest = False
            if len(copies) > INCARNATIONS:
                del copies[min(copies)]
        if newest:
            self._series[request.host[0]] = copy

    @unary
    async def ReadBlackBoxes(self, request: pb.ReadBlackBoxesRequest) -> pb.ReadBlackBoxesReply:
        """Return the copies of the named hosts, or of all."""
        wanted: dict[_Copy, set[tuple[str, int]]] = {}
        for host in request.hosts or self._copies:
            for incarnation, copy in self._copies.get(host, {}).items():
                wanted.setdefault(copy, set()).add((host, incarnation))
        reply = pb.ReadBlackBoxesReply()
        for copy, its in wanted.items():
            hosts = {host for host, _ in its}
            try:
                found = copies_in(copy.journal + copy.base.older, hosts, Source.ARRAY, self._array)
            except InvalidInput as error:
                reply.missing.append(f"array {self._array}, host {min(hosts)}: {error}")
            else:
                reply.copies.extend(one for one in found if (one.host, one.incarnation) in its)
        return reply
