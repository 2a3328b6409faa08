"""Row of the dashboard of availability: real programs and their probes."""

from __future__ import annotations

from cluster.telemetry.metrics.programs import PROGRAM_STATES
from cluster.telemetry.observe import features
from cluster.telemetry.observe.dashboard import PanelRow
from cluster.telemetry.observe.panels import Colour, Lines, States, Unit
from cluster.telemetry.observe.queries import HERE, Query, numbered

_COLOURS = {"ready": Colour.GOOD, "paused": Colour.WARN, "off": Colour.IDLE, "ended": Colour.BAD}
_NO_PROBE = "No probe has begun"

REAL_PROGRAMS = PanelRow(
    "Real programs",
    (
        States(
            "Programs",
            "State of the real program of each VM. Pauses between two scrapes are not shown.",
            (
                Query(
                    numbered("fusion_program_state", HERE, "state", PROGRAM_STATES), "{{vm_name}}"
                ),
            ),
            Unit.STATE,
            states=tuple((state, _COLOURS.get(state, Colour.BUSY)) for state in PROGRAM_STATES),
        ),
        Lines(
            "Failed attempts of probes",
            "Attempts a second that had no answer or a wrong one, or were unsent in an outage.",
            (
                Query(
                    "sum by (probe) (rate("
                    f'fusion_probe_attempts_total{{{HERE}, outcome="failed"}}[$__rate_interval])'
                    f" or rate(fusion_probe_unsent_attempts_total{{{HERE}}}[$__rate_interval]))",
                    "{{probe}}",
                ),
            ),
            Unit.PER_SECOND,
            absent=_NO_PROBE,
        ),
        Lines(
            "Longest gap of probes",
            "Longest time without an answer since the launch.",
            (Query(f"fusion_probe_longest_gap_seconds{{{HERE}}}", "{{probe}}"),),
            Unit.SECONDS,
            absent=_NO_PROBE,
        ),
        Lines(
            "Latency of probes",
            "99th percentile of the last 1,000 answers.",
            (Query(f"fusion_probe_latency_p99_seconds{{{HERE}}}", "{{probe}}"),),
            Unit.SECONDS,
            absent=_NO_PROBE,
        ),
    ),
    features.PROGRAMS,
)
