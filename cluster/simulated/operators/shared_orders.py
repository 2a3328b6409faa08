"""Random actions of operators on shared volumes."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import ClassVar

from cluster.rpc.reservations import command_to_message
from cluster.rpc.v1 import volumes_pb2 as pb
from cluster.rpc.v1.shared_volumes_pb2 import ChangeReservationOrder
from cluster.rpc.v1.shared_volumes_pb2_grpc import ReservationsStub
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from cluster.simulated.operators.operator_action import OperatorAction
from fusion.spec import GIB
from fusion.storage.reservations import Action, ReservationCommand, ReservationType

#: Kinds for runs that ask for them, with their weights there.
SHARING = {"share": 14, "unshare": 6, "reservation": 40}

#: Orders on shared volumes, with other orders that disturb them.
WITH_SHARING = SHARING | {
    "resize-volume": 3,
    "snapshot-volume": 2,
    "move-volume": 3,
    "delete-volume": 1,
    "snapshot": 1,
    "start": 12,
    "stop": 2,
    "force-stop": 2,
    "migrate": 8,
    "hibernate": 2,
    "wake": 5,
    "create": 1,
    "delete": 2,
}

#: Volumes that the actions create and use; those of guest clusters are left alone.
NAMES = ("shared-1", "shared-2")

_ACTIONS = (*Action, Action.REGISTER, Action.REGISTER, Action.RESERVE, Action.PREEMPT)


class SharedOrders:
    """Creates shared volumes, attaches and detaches them, and has guests reserve them."""

    KINDS: ClassVar[Mapping[str, int]] = dict.fromkeys(SHARING, 0)

    def __init__(self, network: Network) -> None:
        self._network = network

    async def perform(self, action: OperatorAction, vm: str, limit_s: float) -> Iterable[str]:
        stub, request_id = VolumesStub(self._network.channel(VRM)), action.request_id
        name = NAMES[action.weight > 0.7]
        listed = await stub.ListVolumes(pb.ListVolumesQuery(without_use=True), timeout=limit_s)
        volume = next((each for each in listed.volumes if each.name == name), None)
        if volume is None:
            datastores = sorted({each.datastore for each in listed.volumes}) or [""]
            create = pb.CreateVolumeOrder(
                request_id=request_id,
                name=name,
                datastore=datastores[int(action.amount * len(datastores))],
                size_bytes=4 * GIB,
                shared=True,
            )
            await stub.CreateVolume(create, timeout=limit_s)
        elif action.kind == "share" or not volume.members:
            attach = pb.AttachVolumeOrder(request_id=request_id, volume=name, vm=vm)
            await stub.AttachVolume(attach, timeout=limit_s)
        elif action.kind == "unshare":
            member = volume.members[int(action.amount * len(volume.members))].vm
            detach = pb.DetachVolumeOrder(request_id=request_id, volume=name, vm=member)
            await stub.DetachVolume(detach, timeout=limit_s)
        else:
            guests = ReservationsStub(self._network.channel(VRM))
            await guests.ChangeReservation(_command(volume, action), timeout=limit_s)
        return ()


def _command(volume: pb.VolumeEntry, action: OperatorAction) -> ChangeReservationOrder:
    """Return any command of any member; further digits of ``amount`` choose its details."""
    members, types = volume.members, list(ReservationType)
    sender = int(action.pick * len(members))
    digits = int(action.amount * 1e6)
    kind = _ACTIONS[digits % len(_ACTIONS)]
    all_others = kind is Action.PREEMPT and action.amount > 0.8
    # Most releases and preemptions with a random type would be refused.
    typed = kind is Action.RESERVE or all_others or digits // 100 % 3 == 0
    command = ReservationCommand(kind, type=types[digits // 10 % len(types)] if typed else None)
    victim = members[digits // 1000 % len(members)].vm if kind is Action.PREEMPT else ""
    return ChangeReservationOrder(
        volume=volume.name,
        vm=members[sender].vm,
        command=command_to_message(command),
        victim=victim if action.amount < 0.5 else "",
        all_others=all_others,
    )
