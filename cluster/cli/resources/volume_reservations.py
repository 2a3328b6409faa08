"""``volume reservation``: registrations and the reservation of a shared volume."""

from __future__ import annotations

from typing import Annotated

import typer

from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.resources.volume_orders import Volume
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.options import DatacenterName, Json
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


def show_reservation(
    volume: Volume,
    action: Annotated[
        Action | None,
        typer.Argument(metavar="[COMMAND]", help=f"For the guest to send: {', '.join(Action)}."),
    ] = None,
    vm: Annotated[str, typer.Argument(metavar="[VM]", help="Running VM that sends it.")] = "",
    *,
    key: Annotated[
        str,
        typer.Option(
            "--key",
            metavar="KEY",
            help="Key to register or to preempt, for example 0x2a. Default: the number of the VM, "
            "or the key of the holder. 0 preempts all others, where all are holders.",
        ),
    ] = "",
    kind: Annotated[
        ReservationType | None,
        typer.Option(
            "--type",
            metavar="TYPE",
            help=f"To reserve, preempt or release: {', '.join(ReservationType)}. Default: the "
            "first, or that of the holder.",
        ),
    ] = None,
    victim: Annotated[
        str, typer.Option("--victim", metavar="VM", help="VM to preempt, in place of its key.")
    ] = "",
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Show the keys and the reservation of a shared volume, or have a guest change them."""
    for option, given, actions in (
        ("--key", key, (Action.REGISTER, Action.PREEMPT)),
        ("--type", kind, (Action.RESERVE, Action.PREEMPT, Action.RELEASE)),
        ("--victim", victim, (Action.PREEMPT,)),
    ):
        if given and action not in actions:
            raise InvalidInput(f"{option}: this only goes with {' and '.join(actions)}")
    if action is not None and not vm:
        raise InvalidInput(f"VM: name the VM that is to {action}")
    number = _key(key, least=0 if action is Action.PREEMPT else 1) if key else 0

    async def question(client: RemoteConnection) -> pb.ReservationEntry:
        stub = ReservationsStub(client.channel)
        if action is None:
            return await client.call(stub.GetReservation, pb.GetReservationQuery(volume=volume))
        command = command_to_message(ReservationCommand(action, number, kind))
        order = pb.ChangeReservationOrder(volume=volume, vm=vm, command=command, victim=victim)
        order.all_others = bool(key) and number == ALL_OTHERS
        return await client.call(stub.ChangeReservation, order)

    entry = ask(datacenter, question)
    if json:
        output.document(_document(entry))
    else:
        _print(entry)


def _key(text: str, least: int) -> int:
    try:
        key = int(text, 0)
    except ValueError:
        key = -1
    if not least <= key <= MAX_KEY:
        raise InvalidInput(f"--key: give a number from {least} to 2^64 - 1, such as 42 or 0x2a")
    return key


def _document(entry: pb.ReservationEntry) -> dict[str, object]:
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


def _print(entry: pb.ReservationEntry) -> None:
    kind, members = TYPE_OF[entry.type], entry.members
    holder = entry.holder or "all registered VMs"
    if entry.holder and not any(each.holder for each in members):
        holder += ", which has lost the volume; a registered VM can preempt it"
    state = f"{kind} reservation, held by {holder}" if kind else "no reservation"
    print(f"{entry.name or entry.volume}: {state}")
    columns = [
        Column("VM", [each.vm for each in members]),
        Column("KEY", [f"{each.key:#x}" if each.key else "-" for each in members], right=True),
        Column("HOLDER", ["yes" if each.holder else "no" for each in members]),
        Column("WRITES", ["yes" if each.writes else "no" for each in members]),
        Column("READS", ["yes" if each.reads else "no" for each in members]),
    ]
    tables.show(output.console(), columns, "No VM has the volume.")
