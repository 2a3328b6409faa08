"""Requests between VMs, as the hosts of their senders have them."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

import grpc

from cluster.rpc.v1.traffic_pb2 import ReadRequestsRequest
from cluster.rpc.v1.traffic_pb2_grpc import HostTrafficStub
from cluster.runtime.network import Network, Plane, Stubs
from fusion.availability.services.meter import ServiceMeter
from fusion.errors import NotFound

_PLANES = (Plane.SERVICE, Plane.MANAGEMENT)


class SenderRequests:
    """Gives ``meter`` the requests of its pairs, dated by ``now_s``.

    A host that gave no answer on the service plane is also called on the management plane, since
    its VMs may still send.
    """

    def __init__(self, meter: ServiceMeter, network: Network, now_s: Callable[[], float]) -> None:
        self._meter = meter
        self._stubs = {plane: Stubs(network, HostTrafficStub, plane) for plane in _PLANES}
        self._cut_off: set[str] = set()  # hosts, on the service plane
        self._now_s = now_s
        self._hosts: dict[int, str] = {}  # by pair, at the last reading

    async def read(self, host_of: Callable[[str], str], time_limit_s: float) -> list[str]:
        """Read the latest requests; return the senders without any, which may have moved."""
        pairs = self._meter.pairs
        before, self._hosts = self._hosts, {row: host_of(it.sender) for row, it in pairs.items()}
        rows_at: dict[str, list[int]] = {}
        # The host that a sender has left still has its last requests.
        for row, host in dict.fromkeys((*before.items(), *self._hosts.items())):
            if host:
                rows_at.setdefault(host, []).append(row)
        cut_off, self._cut_off = self._cut_off, set()
        calls = (
            self._read_host(host, plane, rows, time_limit_s)
            for host, rows in rows_at.items()
            for plane in (_PLANES if host in cut_off else _PLANES[:1])
        )
        heard = {row for rows in await asyncio.gather(*calls) for row in rows}
        return [each.sender for row, each in pairs.items() if row not in heard]

    async def _read_host(
        self, host: str, plane: Plane, rows: list[int], time_limit_s: float
    ) -> list[int]:
        try:
            request = ReadRequestsRequest(pair=rows)
            found = await self._stubs[plane][host].ReadRequests(request, timeout=time_limit_s)
        except grpc.aio.AioRpcError, NotFound:
            if plane is Plane.SERVICE:
                self._cut_off.add(host)
            return []
        now_s = self._now_s()
        sent_s = [now_s - ago_s for ago_s in found.sent_ago_s]
        ended_s = [now_s - ago_s for ago_s in found.ended_ago_s]
        self._meter.note_traffic(zip(found.pair, sent_s, ended_s, found.answered, strict=True))
        return list(found.pair)
