"""Delays of the processes of a run on several machines, where time waits for nobody."""

from __future__ import annotations

import asyncio
from collections.abc import Iterable

import grpc

from cluster.live.network.network import LiveNetwork
from cluster.live.network.tls import Tls
from cluster.live.run.run_state import RunState
from cluster.rpc.v1.time_pb2 import ListDelaysRequest
from cluster.rpc.v1.time_pb2_grpc import DelaysStub
from cluster.runtime.parties import ARBITER, BMC

#: Instants at which a loop ran again, each with its delay.
Delays = Iterable[tuple[float, float]]


async def delays_of_processes(state: RunState, limit_s: float = 5.0) -> dict[str, Delays]:
    """Return the delays of all processes that answer within ``limit_s`` of wall time, each by the
    name of one of its parties.
    """
    ours = {at: name for name, at in reversed(state.addresses.items()) if name not in state.nodes}
    names = [name for name in ours.values() if name not in (ARBITER, BMC)]
    network = LiveNetwork(state.addresses.__getitem__, tls=Tls.recorded(state.tls))

    async def ask(name: str) -> Delays:
        try:
            stub = DelaysStub(network.channel(name))
            answer = await stub.ListDelays(ListDelaysRequest(), timeout=limit_s)
        except grpc.aio.AioRpcError:
            return ()
        return [(each.until_s, each.late_s) for each in answer.delays]

    try:
        return dict(zip(names, await asyncio.gather(*map(ask, names)), strict=True))
    finally:
        await network.close()
