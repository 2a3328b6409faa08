"""Write docs/reference/alarm-list.md, and the section of each alert in docs/reference/alerts.md."""

from __future__ import annotations

import re
import textwrap
from pathlib import Path

from cluster.telemetry.observe import manual
from cluster.telemetry.observe.alerts.alarms import alerts_of
from fusion.availability.alarms import ALARMS, Alarm

ROOT = Path(__file__).parent.parent
PAGE = ROOT / "docs" / "reference/alarm-list.md"
ALERTS_PAGE = ROOT / manual.PAGE

_HEAD = """\
<!-- Written by scripts/write_alarm_reference.py from the registry of alarms. Do not edit. -->

# List of alarms

These are all of the VRM's [alarms](../guides/observability.md#alarms), grouped by the first part of
the name.

- A warning or error event raises the alarm with the same name. Usage alarms are raised by
  [thresholds](../guides/observability.md#thresholds), which also set their level.
- An event listed under "cleared by" clears the alarm if its severity is info. An alarm with no such
  event reports a single incident and is cleared immediately.
- While an alarm is active, Prometheus fires its [alert](../reference/alerts.md).
- Alarm numbers follow FusionCompute's format, but no full list of its numbers is public. Numbers
  starting with 15.19 are the emulator's own, and stay the same across versions.
"""

#: The text of the page on alerts is generated from this line on.
_ALERTS_MARK = "<!-- The rest is written by scripts/write_alarm_reference.py. Do not edit. -->\n"


def reference() -> str:
    """Return the text of the list of alarms."""
    groups: dict[str, list[Alarm]] = {}
    for name, alarm in sorted(ALARMS.items()):
        groups.setdefault(name.partition(".")[0], []).append(alarm)
    lines = [_HEAD]
    for subject, alarms in groups.items():
        lines += [
            f"## {subject}\n",
            "| alarm | meaning | severity | level | number | cleared by | alert |",
            "|---|---|---|---|---|---|---|",
            *(_row(alarm) for alarm in alarms),
            "",
        ]
    return "\n".join(lines)


def _row(alarm: Alarm) -> str:
    level = "by threshold" if alarm.measured else alarm.level.name.lower()
    cleared_by = ", ".join(f"`{kind}`" for kind in alarm.cleared_by) or "–"
    cells = f"`{alarm.name}`", alarm.meaning, alarm.severity, level, alarm.number, cleared_by
    alerts = " or ".join(f"`{name}`" for name in alerts_of(alarm.name)) if alarm.cleared_by else "–"
    return f"| {' | '.join(cells)} | {alerts} |"


def alerts() -> str:
    """Return the page on alerts, with its written beginning as it is."""
    written, _ = ALERTS_PAGE.read_text(encoding="utf-8").split(_ALERTS_MARK)
    return (
        written
        + _ALERTS_MARK
        + "".join(f"{_wrapped(line)}\n" for line in manual.markdown().splitlines())
    )


def _wrapped(line: str) -> str:
    """Return ``line`` broken for a terminal, but never within code."""
    joined = re.sub(r"`[^`]*`", lambda code: code[0].replace(" ", "\0"), line)
    return textwrap.fill(joined, 100, break_on_hyphens=False).replace("\0", " ")


if __name__ == "__main__":
    PAGE.write_text(reference(), encoding="utf-8")
    ALERTS_PAGE.write_text(alerts(), encoding="utf-8")
