"""Reports of a pool to the launcher on the hosts that have left it, such as for maintenance."""

from __future__ import annotations

import asyncio
from typing import TYPE_CHECKING

import grpc

from cluster.rpc.v1.power_pb2 import ReportWithdrawnRequest
from cluster.rpc.v1.power_pb2_grpc import WithdrawalsStub
from cluster.runtime.network import Network, Plane
from cluster.runtime.parties import BMC

if TYPE_CHECKING:
    from cluster.roles.storage.array import StorageArray

#: Wall time between two attempts while the supervisor is away.
_RETRY_S = 0.5


async def keep_reporting_withdrawn(pool: str, array: StorageArray, network: Network) -> None:
    """Report each change until cancelled, one call at a time so that the newest one counts."""
    changed = asyncio.Event()
    array.withdrawn_changed.follow(changed.set)
    while True:
        changed.clear()
        if array.pools is not None:
            request = ReportWithdrawnRequest(pool=pool, hosts=sorted(array.pools.withdrawn))
            try:
                await WithdrawalsStub(network.channel(BMC, Plane.BMC)).ReportWithdrawn(request)
            except grpc.aio.AioRpcError:
                await asyncio.sleep(_RETRY_S)
                continue
        await changed.wait()
