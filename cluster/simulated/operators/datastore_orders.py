"""Random actions of operators on datastores."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import ClassVar

from cluster.rpc.v1 import datastores_pb2 as pb
from cluster.rpc.v1.datastores_pb2_grpc import DatastoresStub
from cluster.rpc.v1.volumes_pb2 import CreateVolumeOrder, ListVolumesQuery, VolumeOrder
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from cluster.simulated.operators.operator_action import OperatorAction
from fusion.spec import GIB

#: Kinds for runs that ask for them, with their weights there.
GROWTH = {
    "create-datastore": 6,
    "expand-datastore": 8,
    "delete-datastore": 8,
    "use-datastore": 4,
    "leave-datastore": 6,
}

#: Names of new datastores. They are few, so that they return, also on other arrays.
_NAMES = ("extra-1", "extra-2", "extra-3")


class DatastoreOrders:
    """Creates, expands and deletes datastores, while volumes come to them and go."""

    KINDS: ClassVar[Mapping[str, int]] = dict.fromkeys(GROWTH, 0)

    def __init__(self, network: Network) -> None:
        self._network = network

    async def perform(self, action: OperatorAction, vm: str, limit_s: float) -> Iterable[str]:
        channel, name = self._network.channel(VRM), _NAMES[int(action.pick * len(_NAMES))]
        stub, volumes = DatastoresStub(channel), VolumesStub(channel)
        order = pb.DatastoreOrder(request_id=action.request_id, datastore=name)
        match action.kind:
            case "delete-datastore":
                await stub.DeleteDatastore(order, timeout=limit_s)
            case "use-datastore":
                new = CreateVolumeOrder(request_id=order.request_id, datastore=name, size_bytes=GIB)
                await volumes.CreateVolume(new, timeout=limit_s)
            case "leave-datastore":
                found = await volumes.ListVolumes(
                    ListVolumesQuery(without_use=True), timeout=limit_s
                )
                for each in [each for each in found.volumes if each.datastore == name][:1]:
                    old = VolumeOrder(request_id=order.request_id, volume=each.id)
                    await volumes.DeleteVolume(old, timeout=limit_s)
            case _:
                await _add_space(stub, order, action, limit_s)
        return ()


async def _add_space(
    stub: DatastoresStub, order: pb.DatastoreOrder, action: OperatorAction, limit_s: float
) -> None:
    """Create or expand a datastore: by a free device at times, or else with a size."""
    arrays = (await stub.ListLayouts(pb.ListLayoutsQuery(), timeout=limit_s)).arrays
    if not arrays:
        return
    array, before_bytes = arrays[int(action.amount * len(arrays))], 0
    expands = action.kind == "expand-datastore" and bool(array.datastores)
    if expands:
        store = array.datastores[int(action.pick * len(array.datastores))]
        order.datastore, before_bytes = store.name, store.capacity_bytes
    used = {device for store in array.datastores for device in store.devices}
    free = [device.name for device in array.devices if device.name not in used]
    if free and action.weight < 0.5:
        order.devices.append(free[0])
    else:
        order.size_bytes = before_bytes + 8 * GIB
    order.array = array.array
    await (stub.ExpandDatastore if expands else stub.CreateDatastore)(order, timeout=limit_s)
