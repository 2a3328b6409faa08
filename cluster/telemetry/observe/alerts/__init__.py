"""The Prometheus alerts of an emulated datacenter, each with its texts for operators.

The main sources of metrics are the *VRM*, which is the management server, the hosts, the storage
arrays, and the *gateway*, which runs the emulated clients. An ``Alert`` here states only its plain
condition. Two later steps make a rule of it:

1. ``alerts`` bridges *gaps*. The series of a process end when it dies, which must not resolve the
   alert of an outage. So while the source of a condition is away, the alert keeps its last state.
   ``last_states`` yields the recording rules that store this state; see ``last_known.py``.
2. ``alert_rules.py`` holds the alert back until its condition has lasted long enough. That counts
   in emulated time, which can pause or run faster than the clock of Prometheus.

The functions that define alerts share these parameters:

- ``matcher`` is the label matcher ``datacenter="…"``. In an f-string, ``metric{{{matcher}}}``
  becomes ``metric{datacenter="…"}``.
- ``times`` has durations as text, which follow from the datacenter's timers. ``settled`` is the
  time to detect a lost host, and hides passing states. ``ignored`` is the far longer time for which
  a matter may wait for an operator. ``late`` is the age of an overdue heartbeat, and ``window`` is
  the range for rates and averages. ``long_window`` is five times as long.
- ``past`` builds the expressions for gaps, and for the time of the launch.

In the texts, ``{{ … }}`` is a template that Prometheus fills in.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from cluster.telemetry.observe.alerts.alarms import alarm_alert
from cluster.telemetry.observe.alerts.alert import Alert, AlertSeverity
from cluster.telemetry.observe.alerts.balancing import balancing_alerts
from cluster.telemetry.observe.alerts.degradation import degradation_alerts
from cluster.telemetry.observe.alerts.hosts import host_alerts
from cluster.telemetry.observe.alerts.management import pair_alerts, vrm_alerts
from cluster.telemetry.observe.alerts.network import network_alerts
from cluster.telemetry.observe.alerts.outages import outage_alerts
from cluster.telemetry.observe.alerts.sites import site_alerts
from cluster.telemetry.observe.alerts.storage import path_alerts, storage_alerts
from cluster.telemetry.observe.alerts.vms import vm_alerts
from cluster.telemetry.observe.last_known import LastKnown
from cluster.telemetry.observe.timing import RuleTimes, Timing

__all__ = ["Alert", "AlertSeverity", "alerts", "last_states"]


def alerts(datacenter: str, timing: Timing) -> tuple[Alert, ...]:
    """Return the alert rules of ``datacenter``."""
    past = LastKnown(datacenter, timing)
    rules = []
    for alert in _definitions(datacenter, timing.texts, past):
        expression = alert.expression
        if gaps := _gaps_of(alert, past):
            expression = past.condition(alert.name, expression, gaps)
        rules.append(replace(alert, expression=expression))
    return tuple(rules)


def last_states(datacenter: str, timing: Timing) -> Iterator[tuple[str, str]]:
    """Yield the name and the expression of each recording rule by which alerts know the past."""
    past = LastKnown(datacenter, timing)
    yield from past.recordings()
    for alert in _definitions(datacenter, timing.texts, past):
        if gaps := _gaps_of(alert, past):
            yield from past.recordings_for(alert.name, alert.expression, gaps)


def _gaps_of(alert: Alert, past: LastKnown) -> tuple[str, ...]:
    if alert.gaps is not None:
        return alert.gaps
    return (past.without_vrm,) if alert.severity is AlertSeverity.CRITICAL else ()


def _definitions(datacenter: str, times: RuleTimes, past: LastKnown) -> tuple[Alert, ...]:
    """Return all alerts with their plain conditions."""
    matcher = f'datacenter="{datacenter}"'
    return (
        *host_alerts(matcher, times),
        *vrm_alerts(datacenter, times, past),
        *pair_alerts(matcher, times, past),
        *site_alerts(matcher, times),
        *vm_alerts(matcher, times),
        *outage_alerts(datacenter, times, past),
        *storage_alerts(matcher, times, past),
        *path_alerts(matcher, times, past),
        *balancing_alerts(matcher, times),
        *network_alerts(matcher, times),
        *degradation_alerts(matcher, times, past),  # these read the alerts above
        alarm_alert(matcher, times, past),
        Alert(
            "FusionExperimentRunning",
            AlertSeverity.INFO,
            f"fusion_experiment_running{{{matcher}}} > 0",
            "Experiment {{ $labels.experiment }} is running in {{ $labels.datacenter }}",
            "It injects faults until it finishes, so expect related alerts.",
        ),
    )
