"""Service for the evacuation of datastores."""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial

from cluster.roles.vrm import messages
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.volumes.datastore_tasks import EVACUATE
from cluster.roles.vrm.volumes.evacuation import Evacuations
from cluster.rpc.errors import unary
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.volume_moves_pb2 import EvacuateDatastoreOrder
from cluster.rpc.v1.volume_moves_pb2_grpc import EvacuationsServicer


@dataclass(eq=False)
class EvacuationService(EvacuationsServicer):
    """Starts evacuations."""

    core: Core
    evacuations: Evacuations

    @unary
    async def EvacuateDatastore(self, request: EvacuateDatastoreOrder) -> vrm_pb2.Task:
        request_id, datastore = request.request_id, request.datastore
        begin = partial(self.evacuations.begin, datastore, request.to, request_id)
        return messages.task_once(self.core.tasks, request_id, EVACUATE, datastore, begin)
