"""Section that the pytest plugin adds to the output of a failed test."""

from __future__ import annotations

import shlex
from pathlib import Path

from cluster.api.datacenter import Datacenter
from fusion.errors import FusionError

_EVENTS = 20


def failure_report(datacenter: Datacenter, folder: Path) -> str:
    """Return its seed and its last events, and record its run in ``folder``."""
    seed = datacenter.seed
    lines = [f"{datacenter.name}, {datacenter.world}, seed {seed} (--datacenter-seed {seed})"]
    try:
        lines.append(f"last events before {datacenter.now:.1f} s:")
        events = datacenter.events.last(_EVENTS)
        lines += [f"{each.time_s:10.1f} s  {each.severity:8} {each.message}" for each in events]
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
