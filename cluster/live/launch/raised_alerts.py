"""Alerts of a datacenter, read from Prometheus through its HTTP API."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from cluster.live.launch.prometheus_api import PrometheusServer

_ANSWER_S = 10.0

#: Labels that name the subject of an alert, the most specific first.
_ABOUT = (
    *("experiment", "object", "vm_name", "host", "datastore", "array", "service"),
    *("process", "datacenter"),
)


@dataclass(frozen=True, slots=True)
class RaisedAlert:
    """An alert with the Unix times at which it became active, in whole seconds, and fired (None:
    not yet).
    """

    name: str
    severity: str
    of: str
    active_at: float
    firing_at: float | None


async def raised_alerts(
    url: str, datacenter: str, from_at: float, to_at: float
) -> list[RaisedAlert]:
    """Return the alerts of ``datacenter`` that became active between two Unix times.

    Raises ``FusionError`` where the Prometheus at ``url`` does not return them.
    """
    of, window = f'datacenter="{datacenter}"', f"[{math.ceil(to_at - from_at)}s]"
    server = PrometheusServer(url, _ANSWER_S)
    active = await asyncio.to_thread(server.query, f"ALERTS_FOR_STATE{{{of}}}{window}", to_at)
    firing_query = f'ALERTS{{{of},alertstate="firing"}}{window}'
    firing = await asyncio.to_thread(server.query, firing_query, to_at)
    return [each for each in raised_of(active, firing) if each.active_at >= from_at]


def raised_of(
    active: Sequence[Mapping[str, Any]], firing: Sequence[Mapping[str, Any]]
) -> list[RaisedAlert]:
    """Return the alerts in two query results; values of ``active`` are the start times."""
    fired_at: dict[frozenset[tuple[str, str]], list[float]] = {}
    for series in firing:
        fired_at[_identity(series["metric"])] = [float(at) for at, _ in series["values"]]
    found = []
    for series in active:
        labels: Mapping[str, str] = series["metric"]
        last_at: dict[float, float] = {float(since): float(at) for at, since in series["values"]}
        for since_at, until_at in last_at.items():
            fired = fired_at.get(_identity(labels), [])
            found.append(
                RaisedAlert(
                    name=labels["alertname"],
                    severity=labels.get("severity", ""),
                    of=next((labels[name] for name in _ABOUT if name in labels), ""),
                    active_at=since_at,
                    firing_at=next((at for at in fired if since_at <= at <= until_at), None),
                )
            )
    return sorted(found, key=lambda each: (each.active_at, each.name, each.of))


def _identity(labels: Mapping[str, str]) -> frozenset[tuple[str, str]]:
    """Return the labels that identify an alert, independent of its state."""
    return frozenset((k, v) for k, v in labels.items() if k not in ("__name__", "alertstate"))
