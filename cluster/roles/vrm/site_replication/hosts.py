"""Client for joint pauses of guests: one request for each process of hosts."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import Any

import grpc

from cluster.roles.vrm.inventory.records import Host
from cluster.roles.vrm.snapshots.snapshot_log import VmSnapshot
from cluster.rpc.errors import reason_of
from cluster.rpc.v1 import snapshots_pb2 as pb
from cluster.rpc.v1 import snapshots_pb2_grpc
from cluster.runtime.network import Network, Stubs
from fusion.errors import Refused

#: Time limits in heartbeat intervals: guests may have much to write before the pause.
PREPARE, HOLD = 5.0, 1.0

_Stub = snapshots_pb2_grpc.HostSnapshotsStub


class TooSlow(Refused):
    """Hosts or arrays needed more time than guests were to pause."""


class HoldingHosts:
    """Hosts that pause guests together. Each request is sent once.

    Errors and missing answers are raised as ``Refused``: the snapshots then have to be dropped.
    """

    def __init__(
        self, network: Network, process_of: Mapping[str, str], *, interval_s: float
    ) -> None:
        self._stubs = Stubs(network, _Stub)
        self._process_of = process_of
        self._interval_s = interval_s

    async def hold(
        self, name: str, guests: Sequence[tuple[Host, VmSnapshot]], pause_s: float
    ) -> None:
        """Pause guests and take their snapshots; they go on at ``release``, or after ``pause_s``.

        Before that, they write what they have in memory only.
        """
        requests = self._requests(name, guests)
        for prepare, limit in ((True, PREPARE), (False, HOLD)):
            for request in requests.values():
                request.prepare, request.pause_s = prepare, pause_s
            replies = await self._ask(
                requests, lambda stub: stub.HoldGuests, limit + pause_s / self._interval_s
            )
            missing = next((reply.missing for reply in replies if reply.missing), "")
            if missing:
                raise TooSlow(missing)

    async def release(self, name: str, guests: Sequence[tuple[Host, VmSnapshot]]) -> None:
        """Let guests go on. Raises ``Refused`` unless all of them were paused until now."""
        requests = {host: pb.ReleaseGuestsRequest(hold=name) for host in self._requests("", guests)}
        replies = await self._ask(requests, lambda stub: stub.ReleaseGuests, HOLD)
        if not all(reply.held for reply in replies):
            raise TooSlow("the hosts took too long to pause all the VMs together")

    def _requests(
        self, name: str, guests: Sequence[tuple[Host, VmSnapshot]]
    ) -> dict[str, pb.HoldGuestsRequest]:
        """Return one request for each process, by the name of one of its hosts."""
        together = defaultdict[str, list[tuple[Host, VmSnapshot]]](list)
        for host, snapshot in guests:
            together[self._process_of.get(host.name, host.name)].append((host, snapshot))
        return {
            those[0][0].name: pb.HoldGuestsRequest(
                hold=name, guests=[_guest(host, snapshot) for host, snapshot in those]
            )
            for those in together.values()
        }

    async def _ask(
        self,
        requests: Mapping[str, Any],
        method: Callable[[_Stub], Callable[..., Awaitable[Any]]],
        limit: float,
    ) -> list[Any]:
        async def ask(host: str, request: object) -> Any:
            return await method(self._stubs[host])(request, timeout=limit * self._interval_s)

        replies = await asyncio.gather(
            *(ask(host, request) for host, request in requests.items()), return_exceptions=True
        )
        for host, reply in zip(requests, replies, strict=True):
            if isinstance(reply, grpc.aio.AioRpcError):
                raise Refused(reason_of(reply, f"host {host}"))
            if isinstance(reply, BaseException):
                raise reply
        return replies


def _guest(host: Host, snapshot: VmSnapshot) -> pb.PauseAndTakeRequest:
    return pb.PauseAndTakeRequest(
        host=host.name,
        incarnation=host.incarnation,
        vm_number=snapshot.vm.number,
        epoch=snapshot.epoch,
        snapshot=snapshot.number,
        consistent=True,
    )
