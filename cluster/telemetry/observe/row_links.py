"""Links from each row of a table to a dashboard of its own, which its query names in labels."""

from __future__ import annotations

from cluster.telemetry.observe import manual
from cluster.telemetry.observe.links import data_link
from cluster.telemetry.observe.queries import relabelled

#: Labels from which the link of a row is made.
WAY = ("dashboard", "variable", "selected")
TO_CAUSE = data_link(
    "Open dashboard",
    "${__data.fields.dashboard}",
    "var-${__data.fields.variable}=${__data.fields.selected}",
)


def without_selection(expression: str, dashboard: str) -> str:
    """Return ``expression`` with a way to ``dashboard``, by a variable that it does not have."""
    for label, value in zip(WAY, (dashboard, "from", "datacenter"), strict=True):
        expression = relabelled(expression, label, value)
    return expression


def led_to(expression: str, dashboard: str, source: str, match: str) -> str:
    """Return ``expression`` with a way to ``dashboard`` where the label ``source`` matches."""
    expression = relabelled(expression, "dashboard", dashboard, source, match)
    if dashboard in manual.SELECTED:
        expression = relabelled(
            expression, "variable", manual.SELECTED[dashboard][1], source, match
        )
    return expression
