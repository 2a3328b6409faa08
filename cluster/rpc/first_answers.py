"""Wait of a launch for the first answers of its services.

An outage counts only once its service has answered, so a fault must not come before that.
"""

from __future__ import annotations

from contextlib import suppress

import grpc

from cluster.rpc.v1 import services_pb2 as pb
from cluster.rpc.v1.services_pb2_grpc import ServicesStub
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from fusion.base.names import format_names
from fusion.spec import Datacenter

#: Beginning of the warning about services without answers.
SILENT = "services not responding: "

#: The time limit is ``_WAIT_S`` plus ``_INTERVALS`` heartbeat intervals.
_WAIT_S, _INTERVALS = 10.0, 5

_POLL_S = 0.25
_NAMED = 5
_ANSWERING = (pb.SERVICE_STATE_UP, pb.SERVICE_STATE_DEGRADED)


def longest_wait_s(datacenter: Datacenter) -> float:
    return _WAIT_S + _INTERVALS * datacenter.heartbeat_interval_s


async def wait_for_services(network: Network, clock: Clock, datacenter: Datacenter) -> str:
    """Wait briefly until the running VMs of all services answer; return ``silent_services``."""
    until_s, stub = clock.now() + longest_wait_s(datacenter), ServicesStub(network.channel(VRM))
    unknown = [pb.Service(name=each.name) for each in datacenter.services]
    found = pb.ListServicesResponse(services=unknown, awaits_answers=bool(unknown))
    while found.awaits_answers and (left_s := until_s - clock.now()) > 0:
        with suppress(grpc.aio.AioRpcError):
            found = await stub.ListServices(pb.ListServicesRequest(), timeout=left_s)
        if found.awaits_answers:
            await clock.sleep(_POLL_S)
    return silent_services(found)


def silent_services(found: pb.ListServicesResponse) -> str:
    """Return a warning about the services that do not answer all users; empty if all do."""
    silent = [
        f"{each.name} ({f'needs {each.reason}' if each.reason else 'not measured'})"
        for each in found.services
        if each.state not in _ANSWERING
    ]
    return SILENT + format_names(silent, _NAMED) if silent else ""
