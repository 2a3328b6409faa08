"""Definition of an alert, and parts of conditions that several alerts share."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

from cluster.telemetry.observe.queries import relabelled
from cluster.telemetry.observe.timing import RuleTimes

#: Response time from which users notice a delay. It is a bound of the clients' histogram.
SLOW_S = 0.1

#: Wall time that a request between two processes may take on a busy machine.
_REAL_DELAY_S = 0.025


class AlertSeverity(StrEnum):
    """Urgency of an alert."""

    CRITICAL = "critical"
    WARNING = "warning"
    INFO = "info"


@dataclass(frozen=True, slots=True)
class Alert:
    """Definition of one alert, which fires for every series of its expression."""

    #: Name of the rule. It is a released interface.
    name: str
    #: Value of the label ``severity``. It also decides the default of ``gaps``.
    severity: AlertSeverity
    #: Condition in PromQL. In the result of ``alerts``, it also covers the ``gaps``.
    expression: str
    #: Template of one line that names the subject.
    summary: str
    #: Template of a few sentences on the effect and the remedy.
    description: str
    #: Emulated seconds, as text, for which a series has to exist first; empty to fire at once.
    lasting: str = ""
    #: Situations in which the alert keeps its last state. Each is PromQL that follows a series and
    #: selects it during the gap, such as ``unless on () (…)``. None stands for the default: a
    #: critical alert keeps its state while the VRM cannot judge, and others have no gaps.
    gaps: tuple[str, ...] | None = None
    #: Template that names the cause, for an alert about a symptom. It is an annotation, because a
    #: label that changes would restart the alert.
    cause: str = ""


def passed_s(clock: str, window: str) -> str:
    """Return an expression for the emulated seconds by which ``clock`` advanced in ``window``."""
    readings = f"{clock}[{window}]"
    return f"max(max_over_time({readings})) - min(min_over_time({readings}))"


def news_period(matcher: str, times: RuleTimes) -> str:
    """Return an expression for the emulated seconds for which a single event is reported.

    That is ``times.news``, or the emulated time that passes in a window if that is more. So an
    event does not slip between two scrapes after the speed was raised.
    """
    passed_in_window = passed_s(f"fusion_vrm_clock_seconds{{{matcher}}}", times.window)
    return f"scalar(clamp_min({passed_in_window}, {times.news}))"


def active_alarm(alarm: str, matcher: str) -> str:
    """Return the series of the VRM's ``alarm``, with one for each object."""
    return f'fusion_vrm_alarm_raised_seconds{{{matcher},alarm="{alarm}"}}'


def with_vm_name(of_clients: str) -> str:
    """Return series of clients with the label ``vm_name``. Their ``vm`` is a name, not an ID."""
    return relabelled(of_clients, "vm_name", "${1}", "vm", "(.*)")


def slow_limit_s(matcher: str, times: RuleTimes) -> str:
    """Return an expression for the emulated seconds from which a response is slow.

    At a raised speed, the real delays of a live datacenter take more emulated time.
    """
    speed = f"max(max_over_time(fusion_time_speed{{{matcher}}}[{times.window}]))"
    return f"scalar(clamp_min({_REAL_DELAY_S:g} * ({speed} or vector({times.speed})), {SLOW_S:g}))"
