"""Waits of a launch for the first answers of its services, and for its first FT standbys.

An outage counts only once its service has answered, so a fault must not come before that. Nor must
it find a VM unprotected only because the datacenter is new.
"""

from __future__ import annotations

from contextlib import suppress

import grpc

from cluster.rpc.v1 import services_pb2 as pb
from cluster.rpc.v1.agent_pb2 import PAIR_PHASE_COPYING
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

#: A standby gets the time for so many copies of its whole memory, at this rate or a slower link's.
_COPIES, _COPY_BPS = 2, 10e9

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


async def wait_for_standbys(network: Network, clock: Clock, datacenter: Datacenter) -> None:
    """Wait while FT VMs are copied to their standbys, unless a copy doesn't converge."""
    memory_bytes = sum(vm.spec.memory_bytes for vm in datacenter.vms if vm.spec.fault_tolerance)
    if not memory_bytes:
        return
    from cluster.rpc.v1 import pairs_pb2, pairs_pb2_grpc  # few datacenters need them

    slowest_bps = min(host.migration_bps for host in datacenter.first_hosts)
    until_s = clock.now() + _WAIT_S + _COPIES * 8 * memory_bytes / min(slowest_bps, _COPY_BPS)
    stub = pairs_pb2_grpc.FaultToleranceStub(network.channel(VRM))
    with suppress(grpc.aio.AioRpcError):
        while (left_s := until_s - clock.now()) > 0:
            found = await stub.ListPairs(pairs_pb2.ListPairsQuery(), timeout=left_s)
            if all(pair.phase != PAIR_PHASE_COPYING for pair in found.pairs):
                return
            await clock.sleep(datacenter.heartbeat_interval_s)


def silent_services(found: pb.ListServicesResponse) -> str:
    """Return a warning about the services that do not answer all users; empty if all do."""
    silent = [
        f"{each.name} ({f'needs {each.reason}' if each.reason else 'not measured'})"
        for each in found.services
        if each.state not in _ANSWERING
    ]
    return SILENT + format_names(silent, _NAMED) if silent else ""
