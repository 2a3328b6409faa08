"""Requests of experiments to move volumes."""

from __future__ import annotations

import grpc

from cluster.rpc.v1 import volumes_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub


async def order_move(
    vrm: grpc.aio.Channel, vm: str, *, index: int, datastore: str, request_id: str, limit_s: float
) -> vrm_pb2.Task:
    """Request the move of the volume that ``vm`` has at ``index``. Raises ``AioRpcError``."""
    volumes = VolumesStub(vrm)
    query = pb.ListVolumesQuery(vm=vm, without_use=True)
    listed = await volumes.ListVolumes(query, timeout=limit_s)
    # The VRM refuses the description of a volume that does not exist.
    found = next((each.id for each in listed.volumes if each.index == index), f"{vm}/{index}")
    order = pb.MigrateVolumeOrder(request_id=request_id, volume=found, datastore=datastore)
    task: vrm_pb2.Task = await volumes.MigrateVolume(order, timeout=limit_s)
    return task
