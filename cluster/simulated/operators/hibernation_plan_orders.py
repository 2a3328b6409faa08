"""Random changes of the plans by which VMs hibernate and wake."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import ClassVar

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.rpc.v1 import common_pb2, vrm_pb2, vrm_pb2_grpc
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from cluster.simulated.operators.operator_action import OperatorAction

#: Minutes after the launch in which the times of plans are, and the longest time asleep.
WITHIN, ASLEEP = 8, 3

_WAKES = (
    common_pb2.WAKE_ON_REQUEST_NO,
    common_pb2.WAKE_ON_REQUEST_YES,
    common_pb2.WAKE_ON_REQUEST_ALWAYS,
)


class HibernationPlanOrders:
    """Gives VMs plans whose times come soon, for a datacenter that starts on a Monday, 00:00."""

    KINDS: ClassVar[Mapping[str, int]] = {"plan-hibernation": 6}

    def __init__(self, network: Network) -> None:
        self._network = network

    async def perform(self, action: OperatorAction, vm: str, limit_s: float) -> Iterable[str]:
        at = int(WITHIN * action.amount)
        plan = common_pb2.HibernationPlan(
            at=[at],
            wake_at=[at + 1 + int(ASLEEP * action.weight)],
            idle_s=60.0 if action.weight > action.amount else 0.0,
            idle_percent=50.0,
            wake_on_request=_WAKES[int(len(_WAKES) * action.weight)],
        )
        request = vrm_pb2.ReconfigureVmOrder(
            request_id=action.request_id,
            vm=vm,
            spec=common_pb2.VmSpec(hibernation=plan),
            mask=FieldMask(paths=["hibernation"]),
        )
        await vrm_pb2_grpc.VrmStub(self._network.channel(VRM)).ReconfigureVm(
            request, timeout=limit_s
        )
        return ()
