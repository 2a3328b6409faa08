"""Connection of the command line to the gateway, which records the requests of clients."""

from __future__ import annotations

import asyncio

import grpc

from cluster.api.connection import CONNECT_TIMEOUT_S
from cluster.api.errors import Unreachable
from cluster.api.worlds.silence import killed, remedy_of_silence, why_time_waits
from cluster.live.network.network import LiveNetwork
from cluster.live.run import processes
from cluster.live.run.run_state import RunState, launched_by_other_version
from cluster.live.run.site_gateway import gateway_address
from cluster.live.timing.shared_clock import clock_of
from cluster.live.timing.status import status_of
from cluster.rpc.errors import NO_ANSWER, error_of
from cluster.rpc.v1 import service_pb2 as pb
from cluster.rpc.v1.service_pb2_grpc import GatewayStub
from cluster.runtime.network import Plane
from cluster.runtime.parties import GATEWAY
from fusion.errors import Refused

#: Ledgers that cannot be read within this time are reported as not verified.
CALL_TIMEOUT_S = 15.0


async def read_clients(
    run: RunState, *, verify: bool = False, gaps: bool = False
) -> list[pb.ReadClientsReply.Client]:
    """Return the record of each client of ``run``; a datacenter without clients has no gateway.

    They include those that have come from a site that is lost.

    Raises ``Unreachable`` where the gateway does not answer, ``NothingRuns`` where ``run`` has
    ended.
    """
    if not processes.alive(run.launcher):
        raise killed(run)
    if verify and status_of(clock_of(run)).is_held:
        raise Refused(
            f"--verify: guests need time to read their ledgers, but {why_time_waits(run)}"
        )
    request = pb.ReadClientsRequest(verify=verify, gaps=gaps)
    addresses = filter(None, (run.addresses.get(GATEWAY), gateway_address(run)))
    return [client for address in addresses for client in await _read(run, address, request)]


async def _read(
    run: RunState, address: str, request: pb.ReadClientsRequest
) -> list[pb.ReadClientsReply.Client]:
    network = LiveNetwork(lambda _: address)
    try:
        channel = network.channel(GATEWAY, Plane.SERVICE)
        await asyncio.wait_for(channel.channel_ready(), CONNECT_TIMEOUT_S)
        reply = await GatewayStub(channel).ReadClients(request, timeout=CALL_TIMEOUT_S)
    except TimeoutError:
        raise _unreachable(run, address) from None
    except grpc.aio.AioRpcError as failure:
        if failure.code() in NO_ANSWER:
            raise _unreachable(run, address) from failure
        if failure.code() is grpc.StatusCode.UNIMPLEMENTED:
            raise launched_by_other_version(run.datacenter) from failure
        raise error_of(failure) from failure
    finally:
        await network.close()
    return list(reply.clients)


def _unreachable(run: RunState, address: str) -> Unreachable:
    return Unreachable(
        f"the gateway of {run.datacenter} at {address} does not answer; "
        f"{remedy_of_silence(run, GATEWAY)}"
    )
