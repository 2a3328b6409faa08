"""``net top``: the busiest ports and uplinks."""

from __future__ import annotations

import asyncio
import io
from typing import TYPE_CHECKING, Annotated

import typer

from cluster.api.operations import network_traffic as operations
from cluster.api.operations.rows import Row
from cluster.api.worlds.remote import connect
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.options import DatacenterName, Json
from fusion.units import format_rate

if TYPE_CHECKING:
    from rich.console import Console
    from rich.text import Text

#: Time between two pictures. Hosts report less often.
_PAUSE_S = 1.0


def add_to(net: typer.Typer) -> None:
    """Add the commands to ``net``."""
    net.command("top")(top)


def top(
    once: Annotated[
        bool, typer.Option("--once", help="Print all ports and uplinks once, and exit.")
    ] = False,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Show the busiest ports and uplinks until Ctrl-C.

    Sent and received are from the VM's or host's point of view. Rates are measured between the last
    two heartbeats. Peaks are the highest rates since the VRM started.
    """
    console = output.console()
    if json or once or not output.watched(console):
        found = ask(datacenter, operations.top)
        if json:
            output.document(found)
        else:
            _show(console, found)
        return
    try:
        asyncio.run(_keep_showing(console, datacenter))
    except KeyboardInterrupt:
        return


async def _keep_showing(console: Console, datacenter: str | None) -> None:
    """Show the traffic on the whole terminal until cancelled."""
    from rich.live import Live

    async with connect(datacenter) as client:
        with Live(console=console, screen=True, auto_refresh=False) as live:
            while True:
                found = await operations.top(client, most=console.height)
                live.update(picture(found, *console.size), refresh=True)
                await asyncio.sleep(_PAUSE_S)


def picture(found: Row, width: int, height: int) -> Text:
    """Return the busiest ports and uplinks as ``height`` lines; ports have two thirds of them."""
    from rich.console import Console
    from rich.text import Text

    uplinks = found["uplinks"][: max(height // 3 - 2, 1)]
    shown = {"uplinks": uplinks, "ports": found["ports"][: max(height - len(uplinks) - 3, 1)]}
    paper = io.StringIO()
    _show(Console(file=paper, width=width, force_terminal=True, highlight=False), shown)
    return Text("\n").join(Text.from_ansi(paper.getvalue()).split("\n")[:height])


def _show(console: Console, rows: Row) -> None:
    tables.show(console, port_columns(rows["ports"]), "No traffic on any port yet.")
    if rows["uplinks"]:
        console.print()
        tables.show(console, uplink_columns(rows["uplinks"]), "")


def port_columns(rows: list[Row]) -> list[Column]:
    def packets(key: str) -> list[str]:
        return [f"{row[key]:.0f}" for row in rows]

    return [
        Column("PORT", [row["name"] for row in rows]),
        Column("HOST", [row["host"] or "-" for row in rows], dispensable=1),
        Column("PORT GROUP", [row["port_group"] for row in rows], dispensable=3),
        Column("SENT", [format_rate(row["sent_bps"]) for row in rows], right=True),
        Column("RECEIVED", [format_rate(row["received_bps"]) for row in rows], right=True),
        Column("PEAK", [format_rate(row["peak_bps"]) for row in rows], right=True, dispensable=2),
        Column("SENT/S", packets("sent_packets_per_s"), right=True, dispensable=5),
        Column("RECEIVED/S", packets("received_packets_per_s"), right=True, dispensable=5),
        Column("DROPPED/S", packets("dropped_packets_per_s"), right=True, dispensable=4),
    ]


def uplink_columns(rows: list[Row]) -> list[Column]:
    return [
        Column("UPLINK", [f"{row['host']} {row['nic']}" for row in rows]),
        Column("SENT", [format_rate(row["sent_bps"]) for row in rows], right=True),
        Column("RECEIVED", [format_rate(row["received_bps"]) for row in rows], right=True),
        Column("USAGE", [_share(row, "sent_bps", "received_bps") for row in rows], right=True),
        Column("PEAK", [_share(row, "peak_bps") for row in rows], right=True),
        Column(
            "CAPACITY",
            [format_rate(row["capacity_bps"]) if row["up"] else "down" for row in rows],
            right=True,
        ),
    ]


def _share(row: Row, *keys: str) -> str:
    """Return the use of the busier direction, in per cent of the capacity."""
    return (
        f"{100 * max(row[key] for key in keys) / row['capacity_bps']:.0f} %" if row["up"] else "-"
    )
