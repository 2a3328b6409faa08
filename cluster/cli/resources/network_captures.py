"""``net capture``: frames at a port, written to a file."""

from __future__ import annotations

from pathlib import Path
from typing import Annotated

import typer

from cluster.api.operations import captures as operations
from cluster.cli.terminal import output
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.network_objects import print_row
from cluster.cli.terminal.options import DatacenterName, Json


def add_to(net: typer.Typer) -> None:
    """Add the commands to ``net``."""
    net.command("capture")(capture)


def capture(
    port: Annotated[
        str, typer.Argument(metavar="PORT", help="Name of the port, or of a VM with one port.")
    ],
    *,
    write: Annotated[
        Path, typer.Option("--write", "-w", metavar="FILE", help="File to write, in pcapng format.")
    ],
    duration: Annotated[
        str | None, typer.Option("--for", metavar="30s", help="Stop after this much emulated time.")
    ] = None,
    count: Annotated[
        int, typer.Option(metavar="N", help="Stop after this many frames; 0 means no limit.")
    ] = 0,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Capture a port's packets to a file for Wireshark until Ctrl-C.

    The capture follows the port when its VM migrates or is restarted on another host. Requests and
    responses are captured; bulk transfers are not.

    Example:

    fusion net capture web-01 --write web.pcapng --for 30s
    """
    row = ask(
        datacenter,
        lambda it: operations.capture(
            it, port, write, duration=duration, count=count, note=output.note
        ),
    )
    if row["missed_requests"]:
        output.warning(
            f"frames for {row['missed_requests']} requests were missed: they arrived faster than "
            "this command could capture them"
        )
    print_row(row, f"captured {row['frames']} frames from port {row['port']} to {write}", json=json)
