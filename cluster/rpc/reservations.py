"""Reservations of shared volumes and their commands, as messages and back."""

from __future__ import annotations

from collections.abc import Iterable

from cluster.rpc.v1 import shared_volumes_pb2 as pb
from fusion.errors import InvalidInput
from fusion.storage.reservations import Action, Reservation, ReservationCommand, ReservationType

TYPES: dict[ReservationType | None, pb.ReservationType.ValueType] = {
    None: pb.RESERVATION_TYPE_UNSPECIFIED,
    **{each: pb.ReservationType.Value(f"RESERVATION_TYPE_{each.name}") for each in ReservationType},
}
TYPE_OF = {number: each for each, number in TYPES.items()}
_ACTIONS = {each: pb.ReservationAction.Value(f"RESERVATION_ACTION_{each.name}") for each in Action}
_ACTION_OF = {number: each for each, number in _ACTIONS.items()}


def command_to_message(command: ReservationCommand) -> pb.ReservationCommand:
    action, key, wanted = command
    return pb.ReservationCommand(action=_ACTIONS[action], key=key, type=TYPES[wanted])


def command_from_message(message: pb.ReservationCommand) -> ReservationCommand:
    """Return the command in a message. Raises ``InvalidInput``."""
    if message.action not in _ACTION_OF:
        raise InvalidInput(f"action: must be one of {', '.join(Action)}")
    if message.type not in TYPE_OF:
        raise InvalidInput(f"type: must be one of {', '.join(ReservationType)}")
    return ReservationCommand(_ACTION_OF[message.action], message.key, TYPE_OF[message.type])


def reservation_to_message(state: Reservation, members: Iterable[int] = ()) -> pb.Reservation:
    registered = sorted(state.keys)
    return pb.Reservation(
        vm_number=registered,
        key=[state.keys[vm] for vm in registered],
        type=TYPES[state.type],
        holder=state.holder,
        holder_key=state.holder_key,
        members=sorted(members),
    )


def reservation_from_message(message: pb.Reservation) -> Reservation:
    keys = dict(zip(message.vm_number, message.key, strict=True))
    return Reservation(keys, TYPE_OF[message.type], message.holder, message.holder_key)
