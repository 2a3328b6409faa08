"""``client``: clients of VMs, with the requests that were answered, failed or lost."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from typing import Annotated

import typer

from cluster.api.operations.rows import Row
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.gateway_client import read_clients
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.live.run.run_state import find
from cluster.rpc.v1 import service_pb2 as pb
from fusion.units import format_duration

clients = typer.Typer(help="Clients of VMs and the responses they got.", no_args_is_help=True)


@clients.callback()
def _group() -> None:
    """Keep ``list`` a subcommand, since typer would merge a single one into its group."""


@clients.command("list")
def list_clients(
    verify: Annotated[
        bool,
        typer.Option(
            "--verify", help="Also read the ledgers, and count acknowledged entries that are lost."
        ),
    ] = False,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """List the clients with their response times and their longest gap without a response."""
    found = asyncio.run(read_clients(find(datacenter), verify=verify))
    rows = [client_row(client) for client in found]
    if json:
        output.document({"clients": rows})
    else:
        tables.show(output.console(), _columns(rows), "There are no clients.")
        if any("summed" in row for row in rows):
            output.note("Old requests are kept as sums, with three digits of their latencies.")
    for row in rows if verify else ():
        _warn_of_losses(row)


def client_row(client: pb.ReadClientsReply.Client) -> Row:
    """Return a client as ``--json`` prints it; figures that were not measured are null."""
    answered, verified = client.answered > 0, client.verified
    return {
        "name": client.name,
        "vm": client.vm,
        "durability": pb.Durability.Name(client.durability).removeprefix("DURABILITY_").lower(),
        "requests": client.requests,
        "answered": client.answered,
        "failed": client.failed,
        "latency_p50_s": client.latency_p50_s if answered else None,
        "latency_p95_s": client.latency_p95_s if answered else None,
        "latency_p99_s": client.latency_p99_s if answered else None,
        "longest_gap_s": client.longest_gap_s if client.requests else None,
        "lost": client.lost if verified else None,
        "lost_durable": client.lost_durable if verified else None,
        "rolled_back": client.rolled_back if verified else None,
        **({"memory_only": True} if client.memory_only else {}),
        **({"summed": client.summed} if client.summed else {}),
        **({"guest_cluster": client.vm} if client.guest_cluster else {}),
    }


def _warn_of_losses(row: Row) -> None:
    server = f"{'guest cluster' if 'guest_cluster' in row else 'VM'} {row['vm']}"
    if "memory_only" in row:
        output.warning(
            f"the array of {server} did not answer, so the entries of client {row['name']} were "
            "compared with the guest's memory only"
        )
    if row["lost"] is None:
        output.warning(f"the ledger of client {row['name']} in {server} could not be read")
    elif row["lost_durable"]:
        output.warning(
            f"{server} has lost {row['lost_durable']} entries of client {row['name']} that "
            "it had acknowledged as written to disk"
        )


def _columns(rows: Sequence[Row]) -> list[Column]:
    return [
        Column("CLIENT", [row["name"] for row in rows]),
        Column("VM", [row["vm"] for row in rows]),
        Column("DURABILITY", [row["durability"] for row in rows], dispensable=2),
        Column("REQUESTS", [str(row["requests"]) for row in rows], right=True, dispensable=3),
        Column("ANSWERED", [str(row["answered"]) for row in rows], right=True),
        Column("FAILED", [str(row["failed"]) for row in rows], right=True),
        Column("P50", [_latency(row["latency_p50_s"]) for row in rows], right=True, dispensable=1),
        Column("P99", [_latency(row["latency_p99_s"]) for row in rows], right=True),
        Column("LONGEST GAP", [_gap(row["longest_gap_s"]) for row in rows], right=True),
        Column("LOST", [_lost(row) for row in rows], right=True),
    ]


def _latency(latency_s: float | None) -> str:
    if latency_s is None:
        return "-"
    return f"{1000 * latency_s:.1f}ms" if latency_s < 0.9995 else format_duration(latency_s)


def _gap(gap_s: float | None) -> str:
    return "-" if gap_s is None else format_duration(gap_s)


def _lost(row: Row) -> str:
    return "-" if row["lost"] is None else str(row["lost"])
