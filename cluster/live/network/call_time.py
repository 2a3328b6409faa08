"""Duration of calls on this machine, which limits how short a lease can be."""

from __future__ import annotations

import asyncio
import time

import grpc
import numpy as np

from cluster.live.network.network import LiveNetwork
from cluster.live.run.ports import LOOPBACK
from cluster.roles.agent.isolation.peer_service import answer_pings
from cluster.rpc.v1 import arbiter_pb2, arbiter_pb2_grpc
from cluster.runtime.parties import ARBITER
from fusion.errors import FusionError, InvalidInput
from fusion.units import format_duration

#: A shorter lease, in slowest calls, would expire although renewals are sent in time.
CALLS_PER_LEASE = 20

_CALLS = 200
_CONNECT_S = 30.0


def measure_p99_s(port: int) -> float:
    """Measure calls to a server on ``port``, and return their 99th percentile in wall seconds.

    Raises ``FusionError`` where calls fail.
    """
    try:
        return asyncio.run(_measured(f"{LOOPBACK}:{port}"))
    except grpc.aio.AioRpcError as failure:
        raise FusionError(
            f"processes on this machine can't connect to each other ({failure.details()}); check "
            f"that no firewall is blocking connections to {LOOPBACK}"
        ) from failure


def check_lease(lease_s: float, speed: float, p99_s: float) -> None:
    """Raise ``InvalidInput`` where ``speed`` makes leases too short for calls of ``p99_s``."""
    least_wall_s = CALLS_PER_LEASE * p99_s
    if lease_s / speed < least_wall_s:
        raise InvalidInput(
            f"speed: at {speed:g}, a {format_duration(lease_s)} lease lasts {lease_s / speed:.3g} "
            f"s of wall time, but it must last {least_wall_s:.3g} s: {CALLS_PER_LEASE} calls of "
            f"{1000 * p99_s:.1f} ms (p99 on this machine); use a speed up to "
            f"{lease_s / least_wall_s:.3g}, or a longer storage.lease"
        )


async def _measured(address: str) -> float:
    network = LiveNetwork(lambda _: address)
    server = await network.serve(ARBITER, answer_pings)
    try:
        stub = arbiter_pb2_grpc.ArbiterStub(network.channel(ARBITER))
        await stub.Ping(arbiter_pb2.PingRequest(), timeout=_CONNECT_S)
        took_s = []
        for _ in range(_CALLS):
            began_s = time.perf_counter()
            await stub.Ping(arbiter_pb2.PingRequest())
            took_s.append(time.perf_counter() - began_s)
    finally:
        await network.channel(ARBITER).close()
        await server.stop()
    return float(np.percentile(took_s, 99))
