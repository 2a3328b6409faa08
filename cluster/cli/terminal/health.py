"""Health of a datacenter as a line."""

from __future__ import annotations

from typing import TYPE_CHECKING

from fusion.health.verdict import Health, Level

if TYPE_CHECKING:
    from rich.text import Text


def health_line(health: Health) -> Text:
    """Return the level with all problems, in its colour."""
    from rich.text import Text

    texts = "; ".join(problem.text for problem in health.problems) or health.summary
    style = {Level.OUTAGE: "bold red", Level.OK: ""}.get(health.level, "yellow")
    return Text(f"health: {health.level} · {texts}", style)
