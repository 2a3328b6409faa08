"""Row of the dashboard of availability: real programs and their probes."""

from __future__ import annotations

from cluster.telemetry.metrics.programs import PROGRAM_STATES
from cluster.telemetry.observe import features
from cluster.telemetry.observe.dashboard import PanelRow
from cluster.telemetry.observe.panels import Colour, Lines, States, Unit
from cluster.telemetry.observe.queries import HERE, Query, numbered

_COLOURS = {"ready": Colour.GOOD, "paused": Colour.WARN, "off": Colour.IDLE, "ended": Colour.BAD}
_NO_PROBE = "No probes have started"

REAL_PROGRAMS = PanelRow(
    "Real programs",
    (
        States(
            "Programs",
            "State of each VM's real program. Pauses that fall between two scrapes are not shown.",
            (
                Query(
                    numbered("fusion_program_state", HERE, "state", PROGRAM_STATES), "{{vm_name}}"
                ),
            ),
            Unit.STATE,
            states=tuple((state, _COLOURS.get(state, Colour.BUSY)) for state in PROGRAM_STATES),
        ),
        Lines(
            "Failed probe attempts",
            "Attempts per second that got no response or a wrong one, or were not sent during an "
            "outage.",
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
            "Longest probe gap",
            "Longest time without a response since the launch.",
            (Query(f"fusion_probe_longest_gap_seconds{{{HERE}}}", "{{probe}}"),),
            Unit.SECONDS,
            absent=_NO_PROBE,
        ),
        Lines(
            "Probe latency",
            "99th percentile of the last 1,000 responses.",
            (Query(f"fusion_probe_latency_p99_seconds{{{HERE}}}", "{{probe}}"),),
            Unit.SECONDS,
            absent=_NO_PROBE,
        ),
    ),
    features.PROGRAMS,
)
