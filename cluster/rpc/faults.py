"""Faults as messages, and the client of their service."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from typing import Any

import grpc

from cluster.rpc.errors import NO_ANSWER, error_of
from cluster.rpc.v1 import faults_pb2 as pb
from cluster.rpc.v1.faults_pb2_grpc import FaultsStub
from cluster.runtime.faults import HealResult, Offer, StartedFault
from cluster.runtime.injector import Health
from cluster.runtime.network import Network, Plane
from cluster.runtime.parties import BMC
from fusion.chaos.faults.given import kind_of, parameters
from fusion.chaos.faults.kinds import FaultKind, PartyRole
from fusion.chaos.faults.parameters import SECONDS, LinkFault
from fusion.chaos.faults.reached import Reach
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.spans import FaultSpan
from fusion.errors import FusionError, InvalidInput

#: Time limit of a call. The service itself gives up on a fault after a minute.
ANSWER_S = 120.0
#: The same for recent faults, for which a status waits.
RECENT_S = 3.0


def fault_message(fault: Fault) -> pb.FaultSpec:
    given = fault.parameters
    message = pb.FaultSpec(
        kind=fault.kind,
        targets=fault.targets,
        at_s=fault.at_s,
        lasts_s=fault.lasts_s,
        to_the_end=fault.to_the_end,
        is_timed=fault.is_timed,
        is_power_cut=fault.is_power_cut,
        numbers={key.name: getattr(given, key.field) for key in fault.kind.spec.keys if given},
    )
    if isinstance(given, LinkFault):
        message.peers.extend(given.peers)
        message.planes.extend(given.planes)
        message.direction = given.direction
    return message


def fault_from_message(message: pb.FaultSpec) -> Fault:
    """Return the fault of ``message``. Raises ``InvalidInput``."""
    kind = kind_of(message.kind, "kind")
    if not message.targets:
        raise InvalidInput(f"targets: {kind} needs a target; specify the {kind.spec.targets[0]}")
    if not SECONDS.allows(message.lasts_s):
        raise InvalidInput(f"lasts_s: {message.lasts_s} is invalid; expected {SECONDS.wanted}")
    numbers = sorted(message.numbers.items())
    given = {
        **{name: int(value) if value.is_integer() else value for name, value in numbers},
        "peers": tuple(message.peers) or None,
        "planes": tuple(message.planes) or None,
        "direction": message.direction or None,
    }
    return Fault(
        kind,
        message.at_s,
        message.lasts_s,
        tuple(message.targets),
        parameters(kind, given, lambda key: key),
        to_the_end=message.to_the_end,
        is_timed=message.is_timed,
        is_power_cut=message.is_power_cut,
    )


def started_message(started: StartedFault) -> pb.ActiveFault:
    return pb.ActiveFault(
        id=started.name,
        fault=fault_message(started.fault),
        age_s=started.age_s,
        left_s=started.left_s,
        acting=started.health.acting,
        detail=started.health.detail,
        missed=started.health.missed,
        spares_links=started.health.leaves_links_intact,
    )


def _started(message: pb.ActiveFault) -> StartedFault:
    fault = fault_from_message(message.fault)
    health = Health(
        message.acting,
        message.detail,
        tuple(message.missed),
        leaves_links_intact=message.spares_links,
    )
    return StartedFault(message.id, fault, message.age_s, message.left_s, health=health)


def _span(message: pb.RecentFaults.Span) -> FaultSpan:
    ended_s = message.ended_s if message.HasField("ended_s") else None
    return FaultSpan(fault_from_message(message.fault), message.fault.at_s, ended_s=ended_s)


class FaultClient:
    """``cluster.runtime.faults.FaultControl`` of a datacenter that serves ``Faults``.

    The datacenter keeps the durations, so no fault depends on this process.
    """

    def __init__(self, network: Network) -> None:
        self._stub = FaultsStub(network.channel(BMC, Plane.BMC))

    async def offer(self) -> Offer:
        found = await _call(self._stub.ListFaultKinds, pb.ListFaultKindsRequest())
        names = {PartyRole(each.role): tuple(each.names) for each in found.targets}
        return Offer(tuple(map(FaultKind, found.kinds)), names)

    async def plan(self, wanted: Fault) -> Fault:
        return fault_from_message(await _call(self._stub.PlanFault, fault_message(wanted)))

    async def reach(self, wanted: Fault) -> Reach:
        found = await _call(self._stub.GetFaultReach, fault_message(wanted))
        return Reach(tuple(found.hosts), tuple(found.vms), tuple(found.watched))

    async def start(self, wanted: Fault, request: str = "") -> StartedFault:
        message = pb.StartFaultRequest(fault=fault_message(wanted), request_id=request)
        return _started(await _call(self._stub.StartFault, message))

    async def under_way(self, *, examined: bool = True, only: str = "") -> list[StartedFault]:
        found = await _call(self._stub.ListFaults, pb.ListFaultsRequest(only=only))
        return [_started(each) for each in found.faults]

    async def recent(self) -> Sequence[FaultSpan]:
        found = await _call(self._stub.ListRecentFaults, pb.ListFaultsRequest(), RECENT_S)
        return [_span(each) for each in found.spans]

    async def wait(self, name: str) -> None:
        await _call(self._stub.WaitForFault, pb.FaultName(id=name), None)

    async def end(self, name: str) -> None:
        await _call(self._stub.EndFault, pb.FaultName(id=name))

    async def end_left(self) -> list[HealResult]:
        return []

    async def close(self) -> None: ...


async def _call[T](
    method: Callable[..., Awaitable[T]], request: Any, limit_s: float | None = ANSWER_S
) -> T:
    try:
        return await method(request, timeout=limit_s)
    except grpc.aio.AioRpcError as failure:
        if failure.code() in NO_ANSWER:
            raise FusionError("the datacenter is not responding to fault requests") from failure
        raise error_of(failure, "the datacenter") from failure
