"""Random actions of operators that empty datastores, and cancel moves of volumes."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import ClassVar

import grpc

from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.datastores_pb2 import DatastoreOrder
from cluster.rpc.v1.datastores_pb2_grpc import DatastoresStub
from cluster.rpc.v1.volume_moves_pb2 import EvacuateDatastoreOrder
from cluster.rpc.v1.volume_moves_pb2_grpc import EvacuationsStub
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from cluster.simulated.operators.operator_action import OperatorAction

#: Kinds for runs that ask for them, with their weights there.
MOVES = {"move-volume": 24, "empty-datastore": 1, "admit-volumes": 3, "cancel-move": 4}


class MoveOrders:
    """Empties datastores, and cancels that and single moves. ``VolumeOrders`` begins these."""

    KINDS: ClassVar[Mapping[str, int]] = {
        "empty-datastore": 0,
        "admit-volumes": 0,
        "cancel-move": 0,
    }

    def __init__(self, network: Network) -> None:
        self._network = network

    async def perform(self, action: OperatorAction, vm: str, limit_s: float) -> Iterable[str]:
        channel = self._network.channel(VRM)
        vrm = VrmStub(channel)
        if action.kind != "cancel-move":
            listed = await vrm.ListDatastores(vrm_pb2.ListDatastoresQuery(), timeout=limit_s)
            if listed.datastores:
                name = listed.datastores[int(action.pick * len(listed.datastores))].name
                await _order(channel, action, name, limit_s)
            return ()
        tasks = (await vrm.ListTasks(vrm_pb2.ListTasksQuery(), timeout=limit_s)).tasks
        kinds = "volume.migrate", "datastore.evacuate"
        found = [task for task in tasks if task.kind in kinds and task.cancellable]
        if found:
            task = found[int(action.pick * len(found))]
            await vrm.CancelTask(vrm_pb2.CancelTaskRequest(id=task.id), timeout=limit_s)
        return ()


async def _order(
    channel: grpc.aio.Channel, action: OperatorAction, datastore: str, limit_s: float
) -> None:
    """Empty a datastore, or let it admit volumes again."""
    if action.kind == "admit-volumes":
        reopen = DatastoreOrder(request_id=action.request_id, datastore=datastore)
        await DatastoresStub(channel).ReopenDatastore(reopen, timeout=limit_s)
    else:
        order = EvacuateDatastoreOrder(request_id=action.request_id, datastore=datastore)
        await EvacuationsStub(channel).EvacuateDatastore(order, timeout=limit_s)
