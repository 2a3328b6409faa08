"""Random protection of VMs by standbys, its end, and planned takeovers."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import ClassVar

from cluster.rpc.v1 import common_pb2
from cluster.rpc.v1 import pairs_pb2 as pb
from cluster.rpc.v1.pairs_pb2_grpc import FaultToleranceStub
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from cluster.simulated.operators.operator_action import OperatorAction

#: Kinds for runs that are about standbys, with what ends them.
PAIRS = {
    "protect": 30,
    "unprotect": 5,
    "switch": 12,
    "start": 26,
    "stop": 6,
    "force-stop": 4,
    "reboot": 3,
    "pause": 3,
    "resume": 8,
    "set-cpu": 4,
    "migrate": 12,
    "cancel": 3,
    "hibernate": 4,
    "wake": 8,
    "evacuate": 2,
    "bring-back": 6,
}


class FaultToleranceOrders:
    """Protects VMs with intervals of 50 ms to 250 ms."""

    #: Only in runs that ask for it.
    KINDS: ClassVar[Mapping[str, int]] = {"protect": 0, "unprotect": 0, "switch": 0}

    def __init__(self, network: Network) -> None:
        self._network = network

    async def perform(self, action: OperatorAction, vm: str, limit_s: float) -> Iterable[str]:
        stub = FaultToleranceStub(self._network.channel(VRM))
        order = pb.PairOrder(request_id=action.request_id, vm=vm)
        match action.kind:
            case "protect":
                settings = common_pb2.PairSettings(
                    interval_s=0.05 + 0.2 * action.weight, timeout_s=0.5 + action.amount
                )
                protection = pb.ProtectVmOrder(
                    request_id=action.request_id, vm=vm, settings=settings
                )
                await stub.ProtectVm(protection, timeout=limit_s)
            case "unprotect":
                await stub.UnprotectVm(order, timeout=limit_s)
            case _:
                await stub.SwitchVm(order, timeout=limit_s)
        return ()
