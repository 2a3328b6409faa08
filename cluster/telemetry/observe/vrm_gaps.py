"""Times without the VRM in panels that depend on it, where a blank would look like health."""

from __future__ import annotations

from dataclasses import replace

from cluster.telemetry.observe.panels import Colour, States
from cluster.telemetry.observe.queries import HERE, SCRAPED, Query, last_known

#: Text of numbers that have no value without the VRM.
NO_VRM = "No VRM"

#: 1 while the VRM fails its scrapes, and no standby has taken over.
VRM_IS_SILENT = (
    f'(1 - max(up{{{SCRAPED}, role="vrm"}}) == 1 unless on () fusion_vrm_clock_seconds{{{HERE}}})'
)

UNKNOWN = ("unknown (no VRM)", Colour.TIME)


def with_unknown_state(panel: States) -> States:
    """Return a timeline of the VRM's metrics whose rows go on as ``UNKNOWN`` without the VRM."""
    place = len(panel.states)

    def continued(query: Query) -> Query:
        unknown = f"{place} + 0 * {last_known(query.by_legend)} and on () {VRM_IS_SILENT}"
        expression = f"{query.by_legend} or {unknown}"
        return replace(query, expression=expression, ranked_by=query.expression)

    queries = tuple(map(continued, panel.queries))
    return replace(panel, queries=queries, states=(*panel.states, UNKNOWN))
