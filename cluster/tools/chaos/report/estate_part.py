"""Sentences on the clusters that an experiment on a large estate has simulated."""

from __future__ import annotations

from cluster.files.reports.charts.elements import Markup, element
from fusion.base.names import some_of
from fusion.chaos.experiment.estate_part import EstatePart
from fusion.chaos.experiment.evidence import Remark
from fusion.units import format_count

#: Number of clusters that a line of the summary names.
_NAMED = 2


def remarks_on_part(part: EstatePart) -> tuple[Remark, ...]:
    """Return the line of the summary; none if no cluster was left out."""
    if not part.left_out:
        return ()
    others = format_count(len(part.left_out), "unaffected cluster")
    left_out = f"skipped {others} ({some_of(part.left_out, _NAMED)})"
    return (Remark("simulated", f"{only_in(part)}; {left_out}; --exact simulates all"),)


def only_in(part: EstatePart) -> str:
    """Return ``only cl01``; empty if no cluster was left out."""
    return f"only {some_of(part.clusters, _NAMED)}" if part.left_out else ""


def explain_whole(part: EstatePart) -> str:
    """Return a sentence on why a large estate ran whole; empty if there is nothing to explain."""
    return part.why_whole and f"All clusters were simulated because {part.why_whole}."


def part_note(part: EstatePart) -> Markup | None:
    """Return the note of a page, which names all clusters."""
    if not part.left_out:
        return None
    text = (
        f"Counts, totals and charts cover only {', '.join(part.clusters)}. "
        f"Not simulated: {', '.join(part.left_out)}."
    )
    return element("p", text, class_="note")
