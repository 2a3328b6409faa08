"""Registrations and reservations of shared volumes."""

from __future__ import annotations

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.operations.rows import Row
from cluster.rpc.reservations import TYPE_OF, command_to_message
from cluster.rpc.v1 import shared_volumes_pb2 as pb
from cluster.rpc.v1.shared_volumes_pb2_grpc import ReservationsStub
from fusion.errors import InvalidInput
from fusion.storage.reservations import (
    ALL_OTHERS,
    MAX_KEY,
    Action,
    ReservationCommand,
    ReservationType,
)


async def read_reservation(connection: Connection, volume: str) -> Row:
    """Return the keys and the reservation of a shared volume."""
    stub, query = ReservationsStub(connection.channel), pb.GetReservationQuery(volume=volume)
    return reservation_row(await connection.call(stub.GetReservation, query))


def check_options(action: Action | None, key: str | None, kind: str | None, victim: str) -> None:
    """Raise ``InvalidInput`` for an option that ``action`` does not have."""
    for option, given, actions in (
        ("--key", key, (Action.REGISTER, Action.PREEMPT)),
        ("--type", kind, (Action.RESERVE, Action.PREEMPT, Action.RELEASE)),
        ("--victim", victim, (Action.PREEMPT,)),
    ):
        if given and action not in actions:
            raise InvalidInput(f"{option}: only valid with {' and '.join(actions)}")


def reservation_order(
    volume: str,
    action: Action,
    vm: str,
    *,
    key: int | str | None = None,
    kind: str | None = None,
    victim: str = "",
) -> pb.ChangeReservationOrder:
    """Return the command that the guest of ``vm`` is to send. Raises ``InvalidInput``."""
    if not vm:
        raise InvalidInput(f"VM: specify the VM that should {action}")
    number = 0 if key is None else _key(key, least=0 if action is Action.PREEMPT else 1)
    wanted = None if kind is None else values.word(ReservationType, kind, "--type")
    return pb.ChangeReservationOrder(
        volume=volume,
        vm=vm,
        command=command_to_message(ReservationCommand(action, number, wanted)),
        victim=victim,
        all_others=key is not None and number == ALL_OTHERS,
    )


async def change_reservation(connection: Connection, order: pb.ChangeReservationOrder) -> Row:
    """Have a guest send a command, and return the reservation afterwards."""
    stub = ReservationsStub(connection.channel)
    return reservation_row(await connection.call(stub.ChangeReservation, order))


def _key(given: int | str, least: int) -> int:
    try:
        key = int(str(given), 0)
    except ValueError:
        key = -1
    if not least <= key <= MAX_KEY:
        raise InvalidInput(f"--key: must be a number from {least} to 2^64 - 1, such as 42 or 0x2a")
    return key


def reservation_row(entry: pb.ReservationEntry) -> Row:
    kind = TYPE_OF[entry.type]
    return {
        "volume": entry.volume,
        "name": entry.name or None,
        "type": kind.value if kind else None,
        "holder": entry.holder or None,
        "members": [
            {
                "vm": each.vm,
                "vm_id": each.vm_id,
                "key": each.key or None,
                "holder": each.holder,
                "writes": each.writes,
                "reads": each.reads,
            }
            for each in entry.members
        ],
    }
