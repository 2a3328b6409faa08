"""Alerts as rules of Prometheus that wait in emulated time.

The ``for`` of a rule counts wall time. In a pause, a state that would pass within a heartbeat
lasts for minutes of that. So a recording rule adds up for how many emulated seconds each condition
has held, and the alert is held back while that is too short. Firing alerts go on in a pause.
"""

from __future__ import annotations

from cluster.telemetry.observe import manual
from cluster.telemetry.observe.alerts import Alert, alerts
from cluster.telemetry.observe.alerts.causes import role_of
from cluster.telemetry.observe.links import path
from cluster.telemetry.observe.recordings import Recording
from cluster.telemetry.observe.timing import LEAST_WALL_S, Timing

_AGE = "rule:fusion_condition_age:seconds"

#: Labels that an age has and its condition may lack.
_OWN = "ignoring (rule, datacenter)"


def alert_rules(datacenter: str, timing: Timing, grafana_url: str = "") -> list[dict[str, object]]:
    """Return the alerts in the format of a rule file.

    Dashboards and reports select alerts by ``datacenter``, a label that not every expression has.
    """
    return [
        {
            "alert": alert.name,
            **_condition(alert, datacenter, timing),
            "labels": {"severity": alert.severity.value, "datacenter": datacenter},
            "annotations": {
                "summary": alert.summary,
                "description": alert.description,
                "role": role_of(alert),
                **({"cause": alert.cause} if alert.cause else {}),
                **_links(alert, datacenter, grafana_url.rstrip("/")),
            },
        }
        for alert in alerts(datacenter, timing)
    ]


def condition_ages(datacenter: str, timing: Timing) -> tuple[Recording, ...]:
    """Return the recording rules by which alerts wait; they follow all others."""
    if timing.steady:
        return ()
    return tuple(
        Recording(
            _AGE,
            f"({_age(alert, datacenter, timing)}) and {_OWN} ({alert.expression})"
            f" or {_OWN} 0 * ({alert.expression})",
            {"rule": alert.name, "datacenter": datacenter},
        )
        for alert in alerts(datacenter, timing)
        if alert.lasting
    )


def _links(alert: Alert, datacenter: str, grafana_url: str) -> dict[str, str]:
    dashboard, selection = manual.SECTIONS[alert.name].shown_on, [f"var-datacenter={datacenter}"]
    if dashboard in manual.SELECTED:
        label, variable = manual.SELECTED[dashboard]
        selection.append(f"var-{variable}={{{{ $labels.{label} | urlquery }}}}")
    return {
        "dashboard_url": grafana_url + path(dashboard, *selection),
        "runbook_url": grafana_url + path("alerts", f"viewPanel={manual.panel_of(alert.name)}"),
        "manual": manual.anchor(alert.name),
    }


def _condition(alert: Alert, datacenter: str, timing: Timing) -> dict[str, str]:
    if not alert.lasting:
        return {"expr": alert.expression}
    if timing.steady:
        return {"expr": alert.expression, "for": f"{timing.wall_s(float(alert.lasting))}s"}
    # The alert is pending for the last seconds of its wait, not for further ones.
    age = _age(alert, datacenter, timing, f" + {LEAST_WALL_S}")
    return {
        "expr": f"({alert.expression}) unless {_OWN} ({age} < {alert.lasting})",
        "for": f"{LEAST_WALL_S}s",
    }


def _age(alert: Alert, datacenter: str, timing: Timing, later: str = "") -> str:
    """Return the age of a condition: that of the last evaluation, and the emulated time since."""
    of, times = f'datacenter="{datacenter}"', timing.texts
    last = f'{_AGE}{{{of},rule="{alert.name}"}}'
    waited = f"fusion_time_waited_seconds_total{{{of}}}"
    # Not recorded: Prometheus evaluates groups in any order, and would see a pause too late.
    speed = (
        f"max(fusion_time_speed{{{of}}})"
        # Only a launcher that keeps the time has ever waited. While it is silent, none passes.
        f" or 0 * (sum(last_over_time({waited}[{times.window}])) > 0)"
        f" or vector({times.speed})"
    )
    return f"{last} + (time(){later} - timestamp({last})) * scalar({speed})"
