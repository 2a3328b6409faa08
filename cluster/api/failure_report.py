"""What the pytest plugin adds to the output of a test that has failed."""

from __future__ import annotations

import shlex
from pathlib import Path

from cluster.api.connection import Connection
from cluster.api.datacenter import Datacenter
from cluster.api.operations.events import event_row
from cluster.api.operations.rows import Row
from fusion.errors import FusionError

_EVENTS = 20


def failure_report(datacenter: Datacenter, folder: Path) -> str:
    """Return its seed and its last events, and record its run in ``folder``."""
    seed = datacenter.seed
    lines = [f"{datacenter.name}, {datacenter.world}, seed {seed} (--datacenter-seed {seed})"]
    try:
        lines.append(f"last events before {datacenter.now:.1f} s:")
        events = datacenter._driver.read(_last_events)
        lines += [
            f"{row['time_s']:10.1f} s  {row['severity']:8} {row['message']}" for row in events
        ]
    except FusionError as error:
        lines.append(f"  not known: {error}")
    try:
        datacenter.write_run(folder)
    except FusionError as error:
        lines.append(f"no record: {error}")
    else:
        lines += [
            f"fusion {command} {shlex.quote(str(folder))}" for command in ("console", "replay")
        ]
    return "\n".join(lines)


async def _last_events(connection: Connection) -> list[Row]:
    return [event_row(event) async for event in connection.events(_EVENTS, follow=False)]
