"""Random actions of operators on the snapshots of VMs."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import ClassVar

from cluster.rpc.v1 import snapshots_pb2 as pb
from cluster.rpc.v1.snapshots_pb2_grpc import VmSnapshotsStub
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from cluster.simulated.operators.operator_action import OperatorAction

#: Kinds that every datacenter with arrays has.
PLAIN = {"snapshot": 10, "restore": 8, "drop-snapshot": 5}

#: Number of names for the snapshots of a VM.
NAMES = 3


class SnapshotOrders:
    """Creates, restores and deletes snapshots under a few names."""

    KINDS: ClassVar[Mapping[str, int]] = PLAIN | {
        "memory-snapshot": 10,
        "consistent-snapshot": 3,
        "boot-restore": 3,
    }

    def __init__(self, network: Network) -> None:
        self._network = network
        self._taken: dict[tuple[str, str], None] = {}  # VMs and names of snapshots

    async def perform(self, action: OperatorAction, vm: str, limit_s: float) -> Iterable[str]:
        stub, kind = VmSnapshotsStub(self._network.channel(VRM)), action.kind
        name = f"s{int(action.amount * NAMES)}"
        if kind in ("restore", "boot-restore", "drop-snapshot") and self._taken:
            vm, name = list(self._taken)[int(action.pick * len(self._taken))]
        order = pb.SnapshotOrder(
            request_id=action.request_id,
            vm=vm,
            name=name,
            memory=kind == "memory-snapshot",
            consistent=kind == "consistent-snapshot",
            without_memory=kind == "boot-restore",
        )
        match kind:
            case "restore" | "boot-restore":
                await stub.RestoreSnapshot(order, timeout=limit_s)
            case "drop-snapshot":
                await stub.DeleteSnapshot(order, timeout=limit_s)
                self._taken.pop((vm, name), None)
            case _:
                await stub.CreateSnapshot(order, timeout=limit_s)
                self._taken[vm, name] = None
        return ()
