"""``alarm``: conditions that an operator should act on."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from typing import Annotated, Any

import typer

from cluster.api.operations import alarms as operations
from cluster.api.operations.arguments import MOST_32, MOST_64
from cluster.api.operations.rows import Row
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.alarm_rows import (
    about,
    alarm_columns,
    plain,
    status,
    threshold_columns,
)
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.rpc.alarms import LEVELS

alarms = typer.Typer(
    help="List, acknowledge and forward alarms, and set their thresholds.", no_args_is_help=True
)

Serials = Annotated[
    list[int] | None,
    typer.Argument(
        metavar="SERIAL...",
        min=0,
        max=MOST_64,
        help="Alarm serial numbers, from 'fusion alarm list'.",
    ),
]
Levels = Annotated[
    list[str] | None,
    typer.Option(
        "--level",
        metavar="LEVEL",
        help=f"Only alarms of this severity: {', '.join(LEVELS)}; can be repeated.",
    ),
]
All = Annotated[bool, typer.Option("--all", help="Apply to all active alarms.")]


@alarms.command("list")
def list_alarms(
    *,
    everything: Annotated[bool, typer.Option("--all", help="Include cleared alarms.")] = False,
    levels: Levels = None,
    name: Annotated[
        str,
        typer.Option(
            "--name",
            metavar="PATTERN",
            help="Only alarms whose name matches this pattern, such as 'host.*'.",
        ),
    ] = "",
    of: Annotated[
        str,
        typer.Option("--about", metavar="NAME", help="Only alarms for this VM, host or cluster."),
    ] = "",
    last: Annotated[
        int,
        typer.Option(
            "--last",
            min=0,
            max=MOST_32,
            metavar="N",
            help="Show at most this many alarms; 0 shows all.",
        ),
    ] = 50,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """List active alarms, newest first."""
    found = ask(
        datacenter,
        lambda client: operations.list_alarms(
            client, everything=everything, levels=levels or (), name=name, about=of, last=last
        ),
    )
    if json:
        output.document(found)
        return
    rows, total = found["alarms"], found["total"]
    such = "matching " if levels or name or of else ""
    empty = f"No {such}alarms have been raised." if everything else f"No {such}active alarms."
    tables.show(output.console(), alarm_columns(rows), empty)
    if total > len(rows):
        output.note(f"{total - len(rows)} older alarms not shown; use --last 0 to show all")


@alarms.command("show")
def show_alarm(
    serial: Annotated[
        int,
        typer.Argument(
            metavar="SERIAL", min=0, max=MOST_64, help="Serial number, from 'fusion alarm list'."
        ),
    ],
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Show the details of an alarm."""
    row = ask(datacenter, lambda client: operations.show_alarm(client, serial))
    if json:
        output.document(row)
    else:
        tables.show_facts(output.console(), _facts(row))


_Change = Callable[..., Coroutine[Any, Any, list[Row]]]


def _add_order(name: str, done: str, change: _Change, summary: str) -> None:
    """Add a command that changes the alarms that are named, or all active ones."""

    @alarms.command(name, help=summary)
    def order(
        serials: Serials = None,
        everything: All = False,
        datacenter: DatacenterName = None,
        json: Json = False,
    ) -> None:
        rows = ask(datacenter, lambda it: change(it, serials or (), everything=everything))
        if json:
            output.document({"alarms": rows})
            return
        for row in rows:
            output.sentence(f"{row['serial']} {row['name']} {about(row)}: {done}")
        if not rows:
            print("No active alarms.")


_add_order(
    "acknowledge",
    "acknowledged",
    operations.acknowledge_alarms,
    "Acknowledge alarms, to show that someone is handling them; they stay active.",
)
_add_order(
    "clear",
    "cleared",
    operations.clear_alarms,
    "Clear active alarms manually; they are raised again if their cause persists.",
)


_Limit = Annotated[
    str | None,
    typer.Option(
        metavar="PERCENT",
        help="Usage percentage that triggers this severity when exceeded; 'none' disables the "
        "severity.",
    ),
]


@alarms.command("threshold")
def threshold(
    name: Annotated[
        str | None,
        typer.Argument(
            metavar="[ALARM]", help="Name of the alarm, such as cluster.cpu-usage; default: all."
        ),
    ] = None,
    *,
    critical: _Limit = None,
    major: _Limit = None,
    minor: _Limit = None,
    warning: _Limit = None,
    offset: Annotated[
        str | None,
        typer.Option(
            metavar="PERCENT",
            help="Hysteresis: a severity clears once usage is this many percent below its "
            "threshold; at most 10.",
        ),
    ] = None,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Show usage alarm thresholds, or change them for one alarm."""
    limits = {"critical": critical, "major": major, "minor": minor, "warning": warning}
    rows = ask(datacenter, lambda it: operations.thresholds(it, name, **limits, offset=offset))
    if json:
        output.document({"thresholds": rows})
    else:
        tables.show(output.console(), threshold_columns(rows), "There are no thresholds.")


@alarms.command("forward")
def forward_alarms(
    *,
    webhooks: Annotated[
        list[str] | None,
        typer.Option(
            "--webhook",
            metavar="URL",
            help="Webhook that receives a JSON document for each change; can be repeated.",
        ),
    ] = None,
    syslogs: Annotated[
        list[str] | None,
        typer.Option(
            "--syslog",
            metavar="ADDRESS",
            help="Syslog server, such as udp://localhost:514 or tcp://localhost:514; can be "
            "repeated.",
        ),
    ] = None,
    levels: Levels = None,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Forward active alarms and later changes to webhooks and syslog servers until Ctrl-C."""
    from cluster.api.operations.alarm_forwarding import receivers_of
    from cluster.cli.resources.alarm_forwarding import forward_until_interrupted

    receivers = receivers_of(webhooks or (), syslogs or ())
    chosen = operations.levels_of(levels or ())
    asyncio.run(forward_until_interrupted(datacenter, receivers, chosen, json=json))


def _facts(row: Row) -> dict[str, str]:
    facts = {
        "Alarm": f"{row['serial']} {row['name']} ({row['number']})",
        "Meaning": row["meaning"],
        "Level": row["level"],
        "Object": about(row),
        "Status": status(row),
        "Message": plain(row["message"]),
        "Raised": f"{tables.clock(row['raised_s'])} after launch",
    }
    if row["times"] > 1:
        facts["Repeated"] = f"{row['times']} times, last at {tables.clock(row['updated_s'])}"
    for verb in ("acknowledged", "cleared"):
        if row[f"{verb}_s"] is not None:
            by = f" by {plain(row[f'{verb}_by'])}" if row[f"{verb}_by"] else ""
            facts[verb.capitalize()] = f"{tables.clock(row[f'{verb}_s'])}{by}"
    return facts
