"""Hibernated VMs whose clients wait: the VRM is requested to wake them."""

from __future__ import annotations

import asyncio

import grpc

from cluster.roles.vm_locations import VmLocation, VmLocations
from cluster.rpc.errors import reason_of
from cluster.rpc.v1 import vrm_pb2, vrm_pb2_grpc
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from fusion.errors import Refused
from fusion.vms.states import vm_id

#: Time limit of a request to the VRM, as a share of a heartbeat interval.
LIMIT = 0.5


class Wakes:
    """Wakes VMs for their clients, with one request an interval for all clients of a VM."""

    def __init__(
        self, *, clock: Clock, network: Network, interval_s: float, locations: VmLocations
    ) -> None:
        self._clock = clock
        self._network = network
        self._interval_s = interval_s
        self._locations = locations
        self._next_s: dict[int, float] = {}  # instant of the next request, by the number of the VM
        self._moved: dict[str, asyncio.Event] = {}  # by the name that clients use

    async def wait_until_awake(
        self, vm: str, location: VmLocation, until_s: float
    ) -> VmLocation | None:
        """Return the location of ``vm`` once a host has it; ``None`` if none has it at ``until_s``.

        Raises ``Refused`` if it does not wake.
        """
        while location.waits and self._clock.now() < until_s:
            await self._request(location.vm_number)
            pause_s = min(self._interval_s, until_s - self._clock.now())
            if pause_s > 0 and not await self._moves(vm, pause_s):
                found = await self._locations.locate(vm, until_s)
                location = found if found is not None else location
            else:
                location = self._locations.last_location(vm) or location
        return location if location.host else None

    def note_move(self, vm: str) -> None:
        """Let the clients of ``vm`` continue, whose location has changed."""
        moved = self._moved.pop(vm, None)
        if moved is not None:
            moved.set()

    async def _moves(self, vm: str, limit_s: float) -> bool:
        """Return whether the location of ``vm`` changes within ``limit_s``."""
        moved = self._moved.setdefault(vm, asyncio.Event())
        try:
            async with self._clock.timeout(limit_s):
                await moved.wait()
        except TimeoutError:
            return False
        return True

    async def _request(self, number: int) -> None:
        now_s = self._clock.now()
        if now_s < self._next_s.get(number, 0.0):
            return
        self._next_s[number] = now_s + self._interval_s
        stub = vrm_pb2_grpc.VrmStub(self._network.channel(VRM))
        request = vrm_pb2.WakeForClientRequest(vm=vm_id(number))
        try:
            await stub.WakeForClient(request, timeout=LIMIT * self._interval_s)
        except grpc.aio.AioRpcError as failure:
            if failure.code() is grpc.StatusCode.FAILED_PRECONDITION:
                self._next_s[number] = now_s  # the next client gets the reason as well
                raise Refused(reason_of(failure) or f"VM {vm_id(number)} failed to wake") from None
