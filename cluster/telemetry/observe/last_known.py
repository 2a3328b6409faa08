"""Conditions of alerts that depend on the past: their last known state, and the launch.

The series of a party end when it dies, which must not resolve the alert of an outage. So a
recording rule stores when each condition last held, and repeats that during a *gap*, in which
nobody can tell. A gap is written as the operators that select its series: ``unless on () (…)``.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence

from cluster.telemetry.observe.timing import Timing

#: Records whose released names do not follow from those of their alerts.
_RECORDS = {
    "FusionHostDown": "host:fusion_last_down:timestamp",
    "FusionVmDown": "vm:fusion_last_down:timestamp",
    "FusionServiceDown": "service:fusion_last_down:timestamp",
}
_MEASURED = "datacenter:fusion_last_measured:timestamp"
_JUDGED = "datacenter:fusion_last_judged:timestamp"
_ANSWERED = "datacenter:fusion_last_answered:timestamp"
_EVALUATED = "datacenter:fusion_last_evaluated:timestamp"

#: Wall time that a launch may take.
_LAUNCH = "5m"


class LastKnown:
    """Expressions about the past of ``datacenter``, and the recording rules that they need."""

    def __init__(self, datacenter: str, timing: Timing) -> None:
        times = timing.texts
        self._datacenter = datacenter
        self._steady = timing.steady
        self._of = f'datacenter="{datacenter}"'
        self._clock = f"fusion_vrm_clock_seconds{{{self._of}}}"
        self._judges = (
            f"{self._clock} - fusion_vrm_started_seconds{{{self._of}}}"
            f" > 2 * {times.settled} + {times.heartbeat}"
        )

    @property
    def without_vrm(self) -> str:
        """Gap in which the VRM is down, or has not run for long enough to find silent hosts."""
        return f"unless on () ({self._judges})"

    @property
    def in_pause(self) -> str:
        """Gap in which time is paused, so that a window of the wall clock runs empty."""
        return f"and on () fusion_time_speed{{{self._of}}} == 0"

    def without(self, roles: str) -> str:
        """Return the gap in which a process with one of these roles is down."""
        return f'and on () up{{job="fusion-{self._datacenter}",role=~"{roles}"}} == 0'

    @property
    def launch_is_over(self) -> str:
        """Condition that rules have been evaluated for longer than a launch may take."""
        return f"{_EVALUATED}{{{self._of}}} offset {_LAUNCH}"

    @property
    def vrm_is_due(self) -> str:
        """Condition that the VRM has answered before, or has had the time for that."""
        return f"({self._last(_ANSWERED)} or {self.launch_is_over})"

    def condition(self, alert: str, holds: str, gaps: Sequence[str]) -> str:
        """Return the condition of an alert as it is now, or as it was before one of its gaps."""
        held, ended = _records_of(alert)
        kept = _during(self._last(held), gaps)
        if self._steady:
            kept = f"({kept} unless {self._last(ended)} > {self._last(held)})"
        return f"({holds}) or ({kept} > bool 0)"

    def recordings_for(
        self, alert: str, holds: str, gaps: Sequence[str]
    ) -> Iterator[tuple[str, str]]:
        """Yield the name and the expression of each rule that ``condition`` reads."""
        held, ended = _records_of(alert)
        holds_now = f"time() + 0 * ({holds})"
        if self.without_vrm in gaps:  # all hosts seem silent to a VRM that has just started
            holds_now += f" and on () ({self._judges})"
        last = self._last(held)
        if self._steady:
            yield held, holds_now
            yield ended, f"time() + 0 * {last} unless ({holds}) unless {_during(last, gaps)}"
        else:
            yield held, f"{holds_now} or {_during(last, gaps)}"

    def recordings(self) -> Iterator[tuple[str, str]]:
        """Yield the name and the expression of each rule about the whole datacenter."""
        of = self._of
        for record, holds in (
            (_JUDGED, self._judges),
            (_MEASURED, f"fusion_service_up{{{of}}}"),
            (_ANSWERED, self._clock),
        ):
            yield record, f"time() + 0 * max by (datacenter) ({holds}) or {record}{{{of}}}"
        name = self._datacenter
        yield _EVALUATED, f'label_replace(vector(time()), "datacenter", "{name}", "", "")'

    def _last(self, record: str) -> str:
        # A replay evaluates a rule for all instants at once, so it cannot repeat its own value.
        series = f"{record}{{{self._of}}}"
        return f"last_over_time({series}[1y])" if self._steady else series


def _records_of(alert: str) -> tuple[str, str]:
    """Return the records of the last instants at which a condition held, and at which not."""
    words = re.sub(r"(?<=.)(?=[A-Z])", "_", alert).lower()
    return _RECORDS.get(alert, f"alert:{words}_held:timestamp"), f"alert:{words}_ended:timestamp"


def _during(series: str, gaps: Sequence[str]) -> str:
    selected = " or ".join(f"{series} {gap}" for gap in gaps)
    return f"({selected})"
