"""``net traffic``: requests between VMs, with their answers and gaps."""

from __future__ import annotations

from typing import Annotated

import typer

from cluster.api.operations.rows import Row
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.rpc.v1 import traffic_pb2 as pb
from cluster.rpc.v1.traffic_pb2_grpc import TrafficStub
from fusion.units import format_duration


def add_to(net: typer.Typer) -> None:
    """Add the commands to ``net``."""
    net.command("traffic")(traffic)


def traffic(
    name: Annotated[
        str, typer.Argument(metavar="[NAME]", help="Only those of this entry of the file, or VM.")
    ] = "",
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """List the requests between VMs: answered and lost ones, latencies, and the longest gap.

    With --json also all gaps that are longer than the interval and the time limit together.
    """

    async def question(client: RemoteConnection) -> pb.ReadTrafficResponse:
        stub = TrafficStub(client.channel)
        return await client.call(stub.ReadTraffic, pb.ReadTrafficRequest(name=name))

    rows = list(map(pair_row, ask(datacenter, question).pairs))
    if json:
        output.document({"traffic": rows})
    else:
        tables.show(output.console(), _columns(rows), "No VMs send each other requests.")


def pair_row(pair: pb.ReadTrafficResponse.Pair) -> Row:
    """Return a pair of VMs as ``--json`` prints it; figures that were not measured are null."""
    answered = pair.answered > 0
    return {
        "name": pair.name,
        "from": pair.sender,
        "to": pair.receiver,
        "port": pair.port,
        "requests": pair.requests,
        "answered": pair.answered,
        "lost": pair.lost,
        "latency_p50_s": pair.latency_p50_s if answered else None,
        "latency_p95_s": pair.latency_p95_s if answered else None,
        "latency_p99_s": pair.latency_p99_s if answered else None,
        "longest_gap_s": pair.longest_gap_s if answered else pair.longest_gap_s or None,
        "gaps": [
            {"from_s": gap.from_s, "to_s": None if gap.to_s < 0 else gap.to_s} for gap in pair.gaps
        ],
    }


def _columns(rows: list[Row]) -> list[Column]:
    return [
        Column("NAME", [row["name"] for row in rows], dispensable=3),
        Column("FROM", [row["from"] for row in rows]),
        Column("TO", [row["to"] for row in rows]),
        Column("PORT", [str(row["port"]) for row in rows], right=True, dispensable=2),
        Column("REQUESTS", [str(row["requests"]) for row in rows], right=True, dispensable=4),
        Column("ANSWERED", [str(row["answered"]) for row in rows], right=True),
        Column("LOST", [str(row["lost"]) for row in rows], right=True),
        Column("P50", [_time(row["latency_p50_s"]) for row in rows], right=True, dispensable=1),
        Column("P99", [_time(row["latency_p99_s"]) for row in rows], right=True),
        Column("LONGEST GAP", [_time(row["longest_gap_s"]) for row in rows], right=True),
    ]


def _time(time_s: float | None) -> str:
    if time_s is None:
        return "-"
    return f"{1000 * time_s:.1f}ms" if time_s < 0.9995 else format_duration(time_s)
