"""Section that the pytest plugin adds to the output of a failed test."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from cluster.api.datacenter import Datacenter
from cluster.programs.tail import printable
from cluster.system import shell
from fusion.errors import FusionError

_EVENTS = 20
_PROGRAMS, _LINES = 6, 10


def failure_report(datacenter: Datacenter, folder: Path) -> str:
    """Return its seed and its last events, and record its run in ``folder``."""
    seed = datacenter.seed
    lines = [f"{datacenter.name}, {datacenter.world}, seed {seed} (--datacenter-seed {seed})"]
    try:
        lines.append(f"last events before {datacenter.now:.1f} s:")
        events = datacenter.events.last(_EVENTS)
        lines += [f"{each.time_s:10.1f} s  {each.severity:8} {each.message}" for each in events]
    except FusionError as error:
        lines.append(f"  unknown: {error}")
    with suppress(FusionError):
        lines += _last_lines_of_programs(datacenter)
    try:
        datacenter.write_run(folder)
    except FusionError as error:
        lines.append(f"no record: {error}")
    else:
        lines += [
            f"fusion {command} {shell.quote(str(folder))}" for command in ("console", "replay")
        ]
    return "\n".join(lines)


def _last_lines_of_programs(datacenter: Datacenter) -> Iterator[str]:
    for program in sorted(datacenter.programs, key=lambda it: it.ready)[:_PROGRAMS]:
        yield f"program in {program}, {program.state}:"
        for line in datacenter.vms[program.id or program.name].logs(last=_LINES):
            yield f"{line.time_s:10.1f} s  {printable(line.text)}"
