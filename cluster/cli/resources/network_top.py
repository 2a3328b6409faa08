"""``net top``: the busiest ports and uplinks."""

from __future__ import annotations

import asyncio
import io
from typing import TYPE_CHECKING, Annotated

import typer

from cluster.api.operations.rows import Row
from cluster.api.worlds.remote import RemoteConnection, connect
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.rpc.v1 import capture_pb2 as pb
from cluster.rpc.v1.capture_pb2_grpc import PortTrafficStub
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
        bool, typer.Option("--once", help="Print all ports and uplinks once, and end.")
    ] = False,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Show the busiest ports and uplinks until Ctrl-C. Directions are as the VM or host sees them.

    Rates are those between the last two heartbeats, peaks the highest ones since the VRM started.
    """
    console = output.console()
    if json or once or not output.watched(console):
        found = asyncio.run(_read_once(datacenter))
        if json:
            output.document(traffic_row(found))
        else:
            _show(console, found)
        return
    try:
        asyncio.run(_keep_showing(console, datacenter))
    except KeyboardInterrupt:
        return


async def _read_once(datacenter: str | None) -> pb.ReadPortUseResponse:
    async with connect(datacenter) as client:
        return await _read(client)


async def _read(client: RemoteConnection, most: int = 0) -> pb.ReadPortUseResponse:
    stub = PortTrafficStub(client.channel)
    return await client.call(stub.ReadPortUse, pb.ReadPortUseRequest(most=most))


async def _keep_showing(console: Console, datacenter: str | None) -> None:
    """Show the traffic on the whole terminal until cancelled."""
    from rich.live import Live

    async with connect(datacenter) as client:
        with Live(console=console, screen=True, auto_refresh=False) as live:
            while True:
                found = await _read(client, most=console.height)
                live.update(picture(found, *console.size), refresh=True)
                await asyncio.sleep(_PAUSE_S)


def picture(found: pb.ReadPortUseResponse, width: int, height: int) -> Text:
    """Return the busiest ports and uplinks as ``height`` lines; ports have two thirds of them."""
    from rich.console import Console
    from rich.text import Text

    shown = pb.ReadPortUseResponse()
    uplinks = min(len(found.uplinks), max(height // 3 - 2, 1))
    shown.uplinks.extend(found.uplinks[:uplinks])
    shown.ports.extend(found.ports[: max(height - uplinks - 3, 1)])
    paper = io.StringIO()
    _show(Console(file=paper, width=width, force_terminal=True, highlight=False), shown)
    return Text("\n").join(Text.from_ansi(paper.getvalue()).split("\n")[:height])


def _show(console: Console, found: pb.ReadPortUseResponse) -> None:
    rows = traffic_row(found)
    tables.show(console, port_columns(rows["ports"]), "No port has had traffic yet.")
    if rows["uplinks"]:
        console.print()
        tables.show(console, uplink_columns(rows["uplinks"]), "")


def traffic_row(found: pb.ReadPortUseResponse) -> Row:
    return {
        "ports": [
            {
                "name": each.port,
                "vm": each.vm,
                "host": each.host or None,
                "port_group": each.port_group,
                "sent_bps": 8 * each.per_second.sent_bytes,
                "received_bps": 8 * each.per_second.received_bytes,
                "sent_packets_per_s": each.per_second.sent_packets,
                "received_packets_per_s": each.per_second.received_packets,
                "dropped_packets_per_s": each.per_second.dropped_packets,
                "peak_bps": each.peak_bps,
                "sent_bytes": each.total.sent_bytes,
                "received_bytes": each.total.received_bytes,
                "sent_packets": each.total.sent_packets,
                "received_packets": each.total.received_packets,
                "dropped_packets": each.total.dropped_packets,
            }
            for each in found.ports
        ],
        "uplinks": [
            {
                "host": each.host,
                "nic": each.nic,
                "up": each.capacity_bps > 0,
                "sent_bps": each.sent_bps,
                "received_bps": each.received_bps,
                "capacity_bps": each.capacity_bps,
                "peak_bps": each.peak_bps,
            }
            for each in found.uplinks
        ],
    }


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
        Column("USE", [_share(row, "sent_bps", "received_bps") for row in rows], right=True),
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
