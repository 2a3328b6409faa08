"""``service``: the services of the datacenter file, and the accounts of their outages."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Annotated

import typer

from cluster.api.connection import Connection
from cluster.api.operations import services as operations
from cluster.api.operations.outage_accounts import Accounts, read_accounts
from cluster.api.operations.rows import Row
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.file_hints import needs_key
from cluster.cli.terminal.health import outage_lines, print_lines
from cluster.cli.terminal.options import DatacenterName, Json
from fusion.availability.assumed_values import has_objective
from fusion.availability.services.error_budget import format_budget
from fusion.health.accounts.documents import account_to_json
from fusion.health.accounts.outage_account import OutageAccount
from fusion.health.accounts.words import (
    cause_rows,
    format_need,
    format_span,
    format_wait,
    main_phase,
    recovery_estimate,
)
from fusion.settings.services import format_group
from fusion.units import format_count, format_duration

services = typer.Typer(
    help="Show services, their downtime and what caused it.", no_args_is_help=True
)

#: Outages of a service that are shown; ``--json`` has all.
MOST_OUTAGES = 10


@services.command("list")
def list_services(datacenter: DatacenterName = None, json: Json = False) -> None:
    """List services with their state, downtime and main cause of downtime."""

    async def question(client: Connection) -> tuple[list[Row], Accounts]:
        return await operations.list_services(client), (await read_accounts(client)).of_services()

    rows, accounts = ask(datacenter, question)
    if json:
        output.document({"services": rows, "accounts": [*map(account_to_json, accounts.accounts)]})
        return
    nothing = f"There are no services; {needs_key('services')}. See 'fusion docs services'."
    tables.show(output.console(), _columns(rows, accounts), nothing)
    if accounts.open:
        print()
        print_lines(outage_lines(accounts))


@services.command("show")
def show(
    name: Annotated[str, typer.Argument(metavar="SERVICE", help="Name of the service.")],
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Show a service and a breakdown of each of its outages."""

    async def question(client: Connection) -> tuple[Row, Accounts, bool]:
        row = await operations.find_service(client, name)
        site = client.deployment.spec()
        is_stated = any(has_objective(it, site) for it in site.services if it.name == name)
        return row, await read_accounts(client), is_stated

    row, accounts, with_objective = ask(datacenter, question)
    account = accounts.of_service(name)
    if json:
        output.document({**row, "accounts": [account_to_json(account)] if account.phases else []})
        return
    tables.show_facts(output.console(), _facts(row, accounts.now_s, with_objective=with_objective))
    outages = account.outages()
    for outage in reversed(outages[-MOST_OUTAGES:]):
        print()
        print_lines(_outage_lines(outage, accounts.now_s))
    if older := outages[:-MOST_OUTAGES]:
        output.note(f"use --json to see {format_count(len(older), 'earlier outage')}")
    if (unlisted_s := row["lost_s"] - account.lost_s) >= 1.0:
        output.note(f"another {format_span(unlisted_s)} of outages is no longer on record")


def _columns(rows: Sequence[Row], accounts: Accounts) -> list[Column]:
    ages_s = [max(accounts.now_s - row["since_s"], 0.0) for row in rows]
    causes = {it.name: format_wait(main_phase(it).wait, with_key=False) for it in accounts.accounts}
    return [
        Column("SERVICE", [row["name"] for row in rows]),
        Column("STATE", [row["state"] for row in rows], coloured=True),
        Column("FOR", list(map(format_span, ages_s)), right=True),
        Column("LEADER", [_vms(row["leaders"]) or "-" for row in rows], dispensable=1),
        Column("DOWNTIME", [_downtime(row) for row in rows], right=True),
        Column("MAIN CAUSE", [causes.get(row["name"], "-") for row in rows]),
    ]


def _facts(row: Row, now_s: float, *, with_objective: bool) -> dict[str, str]:
    is_lower_bound = row["unmeasured_s"] > 0
    period_s = row["error_budget_period_s"]
    budget = format_budget(row["error_budget_used"], period_s, at_least=is_lower_bound)
    facts = {
        "Service": row["name"],
        "State": row["state"],
        "Time in state": format_span(max(now_s - row["since_s"], 0.0)),
        "Missing": format_group(row["reason"] or ""),
        "Not responding": _vms(row["silent_vms"]),
        "Lost or degraded links": _vms(row["cut_off_vms"]),
        "Leader": _vms(row["leaders"]),
        "Downtime": _downtime(row),
        "Not measured": format_duration(row["unmeasured_s"]) if is_lower_bound else "",
        "Objective": f"{100 * row['objective']:.10g} %; used: {budget}" if with_objective else "",
    }
    return {label: text for label, text in facts.items() if text}


def _outage_lines(outage: OutageAccount, now_s: float) -> Iterator[str]:
    began = tables.clock(outage.phases[0].from_s)
    ended = "now" if outage.is_open else tables.clock(outage.phases[-1].to_s)
    yield f"{began} to {ended}: {format_need(outage)}"
    for row in cause_rows(outage):
        yield f"{format_span(row.seconds):>8}  {row.text()}"
    if outage.is_open:
        yield from (f"  {line}" for line in recovery_estimate(outage, now_s).lines())


def _downtime(row: Row) -> str:
    downtime = format_span(row["lost_s"])
    return f"at least {downtime}" if row["unmeasured_s"] else downtime


def _vms(rows: Sequence[Row]) -> str:
    return ", ".join(f"{row['vm']} ({row['host'] or 'no host'})" for row in rows)
