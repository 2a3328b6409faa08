"""Random additions and removals of hosts."""

from __future__ import annotations

from cluster.rpc.v1 import common_pb2, vrm_pb2, vrm_pb2_grpc
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from cluster.simulated.operators.operator_action import OperatorAction
from fusion.spec import GIB

#: Kinds of actions, with their weights. A host is retired, by maintenance mode, before its removal.
KINDS = {"add-host": 16, "retire-host": 8, "remove-host": 16}

#: Names of hosts that are added. They are few, so that each is used again.
NEW_HOSTS = ("new-1", "new-2", "new-3")


class HostOrders:
    """Adds hosts like the ``first`` ones. Removes these, and those that may be ``evacuated``."""

    def __init__(self, network: Network, first: list[str], evacuated: list[str]) -> None:
        self._network = network
        self._first = first
        self._changing = [*NEW_HOSTS, *evacuated]

    async def perform(self, action: OperatorAction, limit_s: float) -> None:
        stub = vrm_pb2_grpc.VrmStub(self._network.channel(VRM))
        name = self._changing[int(action.pick * len(self._changing))]
        if action.kind == "add-host":
            host = common_pb2.HostChange(name=name)
            if name in NEW_HOSTS:
                host.like = self._first[int(action.amount * len(self._first))]
                if action.weight < 0.5:
                    host.memory_bytes = (64 + int(512 * action.weight)) * GIB
            addition = vrm_pb2.AddHostOrder(request_id=action.request_id, host=host)
            await stub.AddHost(addition, timeout=limit_s)
        elif action.kind == "retire-host":
            maintenance = vrm_pb2.MaintenanceOrder(
                request_id=action.request_id, host=name, vms=vrm_pb2.VMS_OF_HOST_MIGRATE
            )
            await stub.EnterMaintenance(maintenance, timeout=limit_s)
        else:
            removal = vrm_pb2.RemoveHostOrder(request_id=action.request_id, host=name)
            await stub.RemoveHost(removal, timeout=limit_s)
