"""``net mirror``: copies of the frames of ports."""

from __future__ import annotations

from typing import Annotated

import typer

from cluster.api.operations import mirrors as operations
from cluster.cli.terminal import network_tables, output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.network_objects import print_row
from cluster.cli.terminal.options import DatacenterName, Json

mirrors = typer.Typer(help="Manage port mirroring (SPAN).", no_args_is_help=True)


def add_to(net: typer.Typer) -> None:
    """Add the commands to ``net``."""
    net.add_typer(mirrors, name="mirror")


@mirrors.command("add")
def add_mirror(
    sources: Annotated[
        list[str],
        typer.Argument(metavar="SOURCE...", help="Ports to mirror, or VMs with one port."),
    ],
    *,
    to: Annotated[
        str,
        typer.Option(
            metavar="PORT|VLAN|TUNNEL",
            help="Destination: a port on the same host, a VLAN reserved for mirroring, or the "
            "IPv4 address of a tunnel.",
        ),
    ],
    direction: Annotated[
        str,
        typer.Option(
            metavar="in|out|both", help="Mirror received frames (in), sent frames (out), or both."
        ),
    ] = "both",
    session: Annotated[
        int,
        typer.Option(metavar="N", help="Session ID used to tag mirrored frames in a tunnel."),
    ] = 1,
    name: Annotated[
        str, typer.Option(metavar="NAME", help="Name of the mirror; default: its first source.")
    ] = "",
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Mirror port traffic to another port, a VLAN or a tunnel.

    Examples:

    fusion net mirror add web-01 --to probe-01

    fusion net mirror add web-01 web-02 --to 999 --direction in

    fusion net mirror add db-01 --to 192.0.2.9 --session 7
    """
    row = ask(
        datacenter,
        lambda it: operations.add_mirror(
            it, sources, to, direction=direction, session=session, name=name
        ),
    )
    print_row(row, f"mirror {row['name']} added", json=json)


@mirrors.command("list")
def list_mirrors(datacenter: DatacenterName = None, json: Json = False) -> None:
    """List port mirrors."""
    rows = ask(datacenter, operations.list_mirrors)
    if json:
        output.document({"mirrors": rows})
    else:
        tables.show(output.console(), network_tables.mirror_columns(rows), "There are no mirrors.")


@mirrors.command("remove")
def remove_mirror(
    name: Annotated[str, typer.Argument(metavar="NAME", help="Name of the mirror.")],
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Remove a port mirror."""
    row = ask(datacenter, lambda it: operations.remove_mirror(it, name))
    print_row(row, f"mirror {name} removed", json=json)
