"""``failover``: FT takeovers and HA restarts, and the causes of their downtime."""

from __future__ import annotations

from collections.abc import Sequence

import typer

from cluster.api.operations import failovers as operations
from cluster.api.operations.outage_accounts import Accounts, read_accounts
from cluster.api.operations.rows import Row
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.health import outage_lines, print_lines
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.base.names import format_names
from fusion.health.accounts.words import causes_of_outages
from fusion.units import format_duration

failovers = typer.Typer(help="List HA restarts and FT takeovers.", no_args_is_help=True)

HOSTS_NAMED = 5


@failovers.callback()
def _group() -> None:
    """Keep ``list`` a subcommand, since typer would merge a single one into its group."""


@failovers.command("list")
def list_failovers(datacenter: DatacenterName = None, json: Json = False) -> None:
    """List FT takeovers and HA restarts, oldest first, with their downtime.

    In an FT takeover, the VM keeps running on its standby without a reboot. PAUSED is the time from
    the primary's last message to the takeover.

    In an HA restart, the VM boots on another host. GAP is how long a client of the VM went without
    a response. DOWN is how long the guest was down. WHY breaks down that outage.
    """

    async def question(client: RemoteConnection) -> tuple[operations.FailoverList, list[vrm.Host]]:
        found = await operations.list_failovers(client)
        return found, [] if found.rows else await client.hosts()

    found, hosts = ask(datacenter, question)
    rows, takeovers = found.rows, found.takeovers
    if found.silence is not None:
        output.warning(f"{found.silence}; client gaps are unknown")
    if json:
        output.document({"failovers": rows, "takeovers": takeovers})
    else:
        accounts, console = ask(datacenter, read_accounts), output.console()
        if takeovers:
            console.print("FT takeovers: the standby took over without a reboot")
            tables.show(console, _takeover_columns(takeovers), "")
            console.print()
        if takeovers and rows:
            console.print("HA restarts: the VM rebooted on another host")
        nothing = explain_none("HA restarts" if takeovers else "failovers", hosts)
        tables.show(console, _columns(rows, accounts), nothing)
        print_lines(outage_lines(accounts))
    output.note_kept("failovers", len(rows))
    output.note_kept("takeovers", len(takeovers))
    if since_s := found.gaps_unknown_until_s:
        output.warning(
            f"some client gaps from the first {format_duration(since_s)} are no longer on record"
        )


def explain_none(what: str, hosts: Sequence[vrm.Host]) -> str:
    """Return the text for an empty list of ``what``, with the hosts that are in trouble."""
    states = {host.spec.name: host.state for host in hosts}
    dead = [name for name, state in states.items() if state == common.HOST_STATE_FAULTY]
    isolated = [name for name, state in states.items() if state == common.HOST_STATE_ISOLATED]
    silent = [name for name in operations.silent_hosts(hosts) if name not in (*dead, *isolated)]
    sentences = [
        f"There are no {what} yet." if silent or isolated else f"There have been no {what}."
    ]
    if silent:
        sentences.append(f"{_hosts_are(silent)} not responding, but not yet declared dead.")
    if isolated:
        sentences.append(f"{_hosts_are(isolated)} cut off from the VRM.")
    if dead:
        sentences.append(f"{_hosts_are(dead)} dead; 'fusion status' shows any VMs that are down.")
    return "\n".join(sentences)


def _hosts_are(names: Sequence[str]) -> str:
    return f"{format_names(names, HOSTS_NAMED)} {'is' if len(names) == 1 else 'are'}"


def _takeover_columns(rows: Sequence[Row]) -> list[Column]:
    return [
        Column("#", [str(row["number"]) for row in rows], right=True, dispensable=2),
        Column("VM", [row["vm_name"] for row in rows]),
        Column("FROM", [row["from_host"] for row in rows]),
        Column("TO", [row["to_host"] for row in rows]),
        Column("CAUSE", [row["cause"] for row in rows], dispensable=1),
        Column("AT", [tables.clock(row["at_s"]) for row in rows]),
        Column("PAUSED", [_length(row["paused_s"]) for row in rows], right=True),
    ]


def _columns(rows: Sequence[Row], accounts: Accounts) -> list[Column]:
    losses = (
        (row["vm_name"], row["down_since_s"] or 0.0, row["detected_s"] or 0.0) for row in rows
    )
    causes = causes_of_outages(accounts.accounts, losses)
    return [
        Column("#", [str(row["number"]) for row in rows], right=True, dispensable=6),
        Column("VM", [row["vm_name"] or row["vm"] for row in rows]),
        Column("FROM", [row["from_host"] or "-" for row in rows]),
        Column("TO", [row["to_host"] or "-" for row in rows]),
        Column("CAUSE", [row["cause"] for row in rows], dispensable=2),
        Column("AT", [tables.clock(row["detected_s"] or 0.0) for row in rows], dispensable=5),
        Column("GAP", [_length(row["gap_s"]) for row in rows], right=True),
        Column("DOWN", [_length(row["down_for_s"]) for row in rows], right=True, dispensable=1),
        Column("OUTCOME", [row["outcome"] for row in rows]),
        Column("WHY", [each or "-" for each in causes]),
    ]


def _length(length_s: float | None) -> str:
    return "-" if length_s is None else format_duration(length_s)
