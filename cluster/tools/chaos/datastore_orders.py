"""Requests of experiments about datastores."""

from __future__ import annotations

import grpc

from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.datastores_pb2 import DatastoreOrder
from cluster.rpc.v1.datastores_pb2_grpc import DatastoresStub
from cluster.rpc.v1.volume_moves_pb2 import EvacuateDatastoreOrder
from cluster.rpc.v1.volume_moves_pb2_grpc import EvacuationsStub
from fusion.chaos.experiment.spec import ExperimentStep


async def order_datastore(
    vrm: grpc.aio.Channel, step: ExperimentStep, datastore: str, request_id: str, limit_s: float
) -> vrm_pb2.Task:
    """Request the growth or the evacuation of a datastore. Raises ``AioRpcError``."""
    task: vrm_pb2.Task
    if step.devices or step.size_bytes:
        growth = DatastoreOrder(
            request_id=request_id,
            datastore=datastore,
            devices=step.devices,
            size_bytes=step.size_bytes,
        )
        task = await DatastoresStub(vrm).ExpandDatastore(growth, timeout=limit_s)
    else:
        emptying = EvacuateDatastoreOrder(request_id=request_id, datastore=datastore, to=step.to)
        task = await EvacuationsStub(vrm).EvacuateDatastore(emptying, timeout=limit_s)
    return task
