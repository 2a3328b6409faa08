"""``events``: record of events in a datacenter."""

from __future__ import annotations

import asyncio

from cluster.api.operations.events import event_row
from cluster.api.operations.rows import Row
from cluster.api.worlds.remote import connect
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.options import DatacenterName, Follow, Json, Last
from cluster.cli.terminal.text import wrapped
from fusion.base.retention import KEPT_EVENTS


def events(
    follow: Follow = False,
    last: Last = 50,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Show the datacenter's event log, oldest first."""
    asyncio.run(_show(follow, last, datacenter, json))


async def _show(follow: bool, last: int, datacenter: str | None, json: bool) -> None:
    console = output.console()
    rows: list[Row] = []
    shown = 0
    async with connect(datacenter) as client:
        async for event in client.events(last, follow):
            row, shown = event_row(event), shown + 1
            if json and follow:
                output.line(row)
            elif json:
                rows.append(row)
            else:
                console.print(event_text(row, console.width), soft_wrap=True)
    if json and not follow:
        output.document({"events": rows})
    if shown != last:
        output.note_kept("events", shown, KEPT_EVENTS)


def event_text(row: Row, width: int | None = None) -> str:
    """Return an event as rich markup, in lines of ``width``."""
    from rich.markup import escape

    colour = tables.SEVERITY_COLOURS[row["severity"]]
    time = f"{tables.clock(row['time_s']):>9}  "
    sentence = escape("\n".join(wrapped(row["message"], time, width=width)).removeprefix(time))
    painted = f"[{colour}]{sentence}[/]" if colour else sentence
    return f"[dim]{time}[/]{painted}"
