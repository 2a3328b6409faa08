"""Host crashes that no fault has a record of: ``host crash``, and host processes that died.

Power control knows which hosts crashed and which were switched off in order, so none of this needs
the VRM. Healing a host switches it on there, just as the end of a ``host_crash`` fault does.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Collection, Sequence
from typing import NamedTuple

import grpc

from cluster.api.connection import Connection
from cluster.programs.client import SupervisorClient
from cluster.rpc.errors import NO_ANSWER, error_of
from cluster.rpc.site_power import site_power_from_message
from cluster.rpc.v1.power_pb2 import PowerListRequest, PowerRequest
from cluster.rpc.v1.power_pb2_grpc import PowerLogStub, PowerStub
from cluster.runtime.faults import StartedFault
from cluster.runtime.network import Plane
from cluster.runtime.parties import BMC
from fusion.chaos.faults.kinds import Extent
from fusion.errors import FusionError

#: Time limits for the process of a host to end, and to start.
POWER_CUT_S, POWER_ON_S = 30.0, 60.0

#: Time limit for power control to list the hosts.
LIST_S = 10.0


class CrashedHost(NamedTuple):
    """A host that stays off until it is healed. ``held_by`` names a fault to heal first, if any."""

    name: str
    held_by: str = ""


class HealedHost(NamedTuple):
    """Result of healing a crashed host. ``failure`` says why it is still off, or is empty."""

    name: str
    failure: str = ""


async def crash_host(connection: Connection, host: str) -> None:
    """Cut the power of ``host`` without notifying the VRM. It stays off until it is powered on."""
    stub = PowerStub(connection.network.channel(BMC, Plane.BMC))
    try:
        await stub.Off(PowerRequest(host=host, by_operator=True), timeout=POWER_CUT_S)
    except grpc.aio.AioRpcError as failure:
        raise error_of(failure, "the BMC") from None
    if (folder := connection.deployment.programs_folder) is not None:
        SupervisorClient(folder).settle()


async def crashed_hosts(connection: Connection, limit_s: float = LIST_S) -> list[CrashedHost]:
    """Return the crashed hosts by name. Raises ``FusionError`` if power control doesn't respond."""
    log, request = PowerLogStub(connection.network.channel(BMC, Plane.BMC)), PowerListRequest()
    crashes = (await _answer(log.ListOff(request, timeout=limit_s))).crashes
    if not crashes:
        return []
    active = await connection.faults.under_way(examined=False)
    # The other site may have injected the power cut, so the faults of this one don't show it.
    site = site_power_from_message(await _answer(log.ReadSitePower(request, timeout=limit_s)))
    is_site_off = any(cut.ended_ago_s is None for cut in site.cuts)
    found = []
    for crash in crashes:
        held_by = "the power cut at its site" if is_site_off else _holder(crash.host, active)
        if crash.by_operator or not held_by:  # otherwise that fault has killed its process
            found.append(CrashedHost(crash.host, held_by))
    return sorted(found)


async def heal_hosts(connection: Connection, only: Collection[str] = ()) -> list[HealedHost]:
    """Power on all crashed hosts, or ``only`` these. Hosts that haven't crashed are left alone."""
    wanted = [host for host in await crashed_hosts(connection) if not only or host.name in only]
    return await asyncio.gather(*(_heal(connection, host) for host in wanted))


async def _heal(connection: Connection, host: CrashedHost) -> HealedHost:
    if host.held_by:
        return HealedHost(host.name, f"{host.name} stays off until {host.held_by} is healed")
    stub = PowerStub(connection.network.channel(BMC, Plane.BMC))
    try:
        await stub.On(PowerRequest(host=host.name), timeout=POWER_ON_S)
    except grpc.aio.AioRpcError as failure:
        if failure.code() is grpc.StatusCode.DEADLINE_EXCEEDED:  # power control carries on
            late = (
                f"{host.name} is not on yet; the datacenter may be paused, or a process may be hung"
            )
            return HealedHost(host.name, late)
        return HealedHost(
            host.name, f"{host.name} could not be powered on: {error_of(failure, 'the BMC')}"
        )
    return HealedHost(host.name)


def _holder(host: str, active: Sequence[StartedFault]) -> str:
    """Return the name of an active fault that keeps ``host`` down, or nothing."""
    for each in active:
        spec = each.fault.kind.spec
        # A lost machine also takes down hosts that are not among the fault's targets.
        if spec.extent is Extent.MACHINE or (spec.stops_target and host in each.fault.targets):
            return each.name
    return ""


async def _answer[Answer](call: Awaitable[Answer]) -> Answer:
    try:
        return await call
    except grpc.aio.AioRpcError as failure:
        if failure.code() in NO_ANSWER:
            raise FusionError("power control is not responding") from None
        raise error_of(failure, "the BMC") from None
