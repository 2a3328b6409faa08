"""Random changes of the sizes of running VMs, and of what their hosts may take from them."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import ClassVar

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.rpc.v1 import common_pb2, vrm_pb2
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from cluster.simulated.operators.operator_action import OperatorAction
from fusion.spec import GIB

#: Kinds for runs that are about the memory of hosts, with what moves or copies it.
MEMORY = {
    "set-vcpus": 10,
    "set-memory": 16,
    "set-auto-scale": 5,
    "set-reservation": 8,
    "set-on-guest-fault": 4,
    "start": 50,
    "stop": 3,
    "force-stop": 3,
    "reboot": 3,
    "force-reboot": 3,
    "pause": 2,
    "resume": 16,
    "migrate": 40,
    "cancel": 4,
    "hibernate": 6,
    "wake": 36,
    "snapshot": 4,
    "memory-snapshot": 10,
    "restore": 8,
    "attach": 3,
    "detach": 2,
    "create-volume": 1,
}

#: Share of the changes that wait for the next restart of the guest.
AT_RESTART_SHARE = 0.2

MOST_VCPUS = 4
LEAST_BYTES, MOST_BYTES = GIB // 2, 4 * GIB


class HotPlugOrders:
    """Changes vCPUs, memory and reservations; guests may refuse."""

    #: Only in runs that ask for it.
    KINDS: ClassVar[Mapping[str, int]] = {
        "set-vcpus": 0,
        "set-memory": 0,
        "set-auto-scale": 0,
        "set-reservation": 0,
        "set-on-guest-fault": 0,
    }

    def __init__(self, network: Network) -> None:
        self._network = network

    async def perform(self, action: OperatorAction, vm: str, limit_s: float) -> Iterable[str]:
        values = common_pb2.VmSpec()
        vcpus = 1 + int(action.amount * MOST_VCPUS)
        memory_bytes = LEAST_BYTES + int(action.amount * (MOST_BYTES - LEAST_BYTES))
        match action.kind:
            case "set-vcpus":
                field, values.vcpus = "vcpus", vcpus
            case "set-memory":
                field, values.memory_bytes = "memory_bytes", memory_bytes
            case "set-auto-scale":
                field, values.auto_scale.least = "auto_scale", 1
                values.auto_scale.most = vcpus
            case "set-reservation":
                field = "memory_reservation_bytes"
                values.memory_reservation_bytes = max(memory_bytes - MOST_BYTES // 2, 0)
            case _:
                field = "on_guest_fault"
                responses = common_pb2.GuestFaultResponse.values()
                values.on_guest_fault = responses[int(action.amount * len(responses))]
        order = vrm_pb2.ReconfigureVmOrder(
            request_id=action.request_id,
            vm=vm,
            spec=values,
            mask=FieldMask(paths=[field]),
            at_restart=action.weight < AT_RESTART_SHARE,
        )
        await VrmStub(self._network.channel(VRM)).ReconfigureVm(order, timeout=limit_s)
        return ()
