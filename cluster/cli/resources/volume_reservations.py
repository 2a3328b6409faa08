"""``volume reservation``: registrations and the reservation of a shared volume."""

from __future__ import annotations

from typing import Annotated

import typer

from cluster.api.operations import reservations as operations
from cluster.api.operations.rows import Row
from cluster.cli.resources.volume_orders import Volume
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.options import DatacenterName, Json
from fusion.storage.reservations import (
    Action,
    ReservationType,
)


def show_reservation(
    volume: Volume,
    action: Annotated[
        Action | None,
        typer.Argument(
            metavar="[COMMAND]", help=f"SCSI-3 command for the guest to send: {', '.join(Action)}."
        ),
    ] = None,
    vm: Annotated[
        str, typer.Argument(metavar="[VM]", help="Running VM that sends the command.")
    ] = "",
    *,
    key: Annotated[
        str,
        typer.Option(
            "--key",
            metavar="KEY",
            help="Key to register or preempt, such as 0x2a; default: the VM's number, or the "
            "holder's key. If all registered VMs are holders, 0 preempts all the others.",
        ),
    ] = "",
    kind: Annotated[
        ReservationType | None,
        typer.Option(
            "--type",
            metavar="TYPE",
            help=f"Reservation type to reserve, preempt or release: {', '.join(ReservationType)}. "
            "Default: the first of these, or the holder's type.",
        ),
    ] = None,
    victim: Annotated[
        str,
        typer.Option(
            "--victim", metavar="VM", help="VM to preempt, instead of specifying its key."
        ),
    ] = "",
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Show a shared volume's SCSI-3 persistent reservation, or have a guest change it."""
    operations.check_options(action, key, kind, victim)
    if action is None:
        row = ask(datacenter, lambda client: operations.read_reservation(client, volume))
    else:
        order = operations.reservation_order(
            volume, action, vm, key=key or None, kind=kind, victim=victim
        )
        row = ask(datacenter, lambda client: operations.change_reservation(client, order))
    if json:
        output.document(row)
    else:
        _print(row)


def _print(row: Row) -> None:
    kind, members = row["type"], row["members"]
    holder = row["holder"] or "all registered VMs"
    if row["holder"] and not any(each["holder"] for each in members):
        holder += ", which no longer has the volume; a registered VM can preempt it"
    state = f"{kind} reservation, held by {holder}" if kind else "no reservation"
    output.sentence(f"{row['name'] or row['volume']}: {state}")
    keys = [f"{each['key']:#x}" if each["key"] else "-" for each in members]
    columns = [
        Column("VM", [each["vm"] for each in members]),
        Column("KEY", keys, right=True),
        *(
            Column(name.upper(), ["yes" if each[name] else "no" for each in members])
            for name in ("holder", "writes", "reads")
        ),
    ]
    tables.show(output.console(), columns, "The volume is not attached to any VM.")
