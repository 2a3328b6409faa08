"""Blast radius in a report: planned and actual targets."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.reports.charts.elements import Markup, element
from fusion.chaos.experiment.evidence import BlastRadius
from fusion.chaos.experiment.formatting import format_count

_MOST = 60  # names per part


def blast_radius(blast: BlastRadius) -> Markup:
    """Return the planned and the affected entities, in overlapping groups."""
    planned, actual, carried = set(blast.planned), set(blast.actual), set(blast.carried)
    both = [name for name in blast.planned if name in actual]
    unaffected = [name for name in blast.planned if name not in actual]
    indirect = [name for name in blast.actual if name in carried - planned]
    beyond = [name for name in blast.actual if name not in carried | planned]
    return element(
        "div",
        _part("Affected as planned", "affected", both),
        _part("Affected through hosts or storage", "carried", indirect) if indirect else None,
        _part("At risk, but not affected", "unaffected", unaffected),
        _part("Affected unexpectedly", "beyond", beyond),
        class_="blast",
    )


def _part(title: str, style: str, names: Sequence[str]) -> Markup:
    chips = [element("li", name) for name in names[:_MOST]]
    if len(names) > _MOST:
        chips.append(
            element("li", f"and {format_count(len(names) - _MOST, 'other')}", class_="more")
        )
    return element(
        "section",
        element("h3", title, element("small", str(len(names)))),
        element("ul", chips, class_=f"chips {style}") if chips else element("p", "none"),
    )
