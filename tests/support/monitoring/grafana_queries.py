"""Queries of a dashboard, with their steps and variables filled in as Grafana does it."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from typing import Any
from urllib.parse import quote

from tests.support.monitoring.prometheus_api import PrometheusApi

_UNITS_S = {"y": 365 * 86400, "d": 86400, "h": 3600, "m": 60, "s": 1}

#: Steps among which Grafana chooses, unless the least step of a query is longer.
_USUAL_STEPS_S = (
    *(1, 2, 5, 10, 15, 20, 30),
    *(60 * minutes for minutes in (1, 2, 5, 10, 15, 20, 30)),
    *(3600 * hours for hours in (1, 2, 3, 6, 12, 24)),
)

#: Width of a window, which is the number of points that an annotation asks for.
_PIXELS = 1440


def as_grafana_writes(seconds: float) -> str:
    """Return ``$__interval``: it has only the largest unit."""
    unit = next(unit for unit, unit_s in _UNITS_S.items() if seconds >= unit_s)
    return f"{int(seconds // _UNITS_S[unit])}{unit}"


def seconds_of(text: str) -> int:
    return int(text[:-1]) * _UNITS_S[text[-1]]


def all_panels(document: dict[str, Any]) -> list[dict[str, Any]]:
    """Return rows and panels, also those in collapsed rows."""
    return [each for outer in document["panels"] for each in (outer, *outer.get("panels", ()))]


@dataclass(frozen=True, slots=True)
class OpenDashboard:
    """The JSON ``document`` of a dashboard between two Unix times.

    ``chosen`` has the values of variables; others have those with which Grafana begins.
    """

    prometheus: PrometheusApi
    document: dict[str, Any]
    from_s: float
    to_s: float
    chosen: dict[str, list[str]] = field(default_factory=dict)

    def panel(self, title: str) -> dict[str, Any]:
        return next(
            it for it in all_panels(self.document) if it["title"] == title and "targets" in it
        )

    def series(self, panel: dict[str, Any], target: dict[str, Any]) -> list[dict[str, Any]]:
        """Return the series of one query, each with ``values``: pairs of a time and a text."""
        step_s = self._step_s(target["interval"], panel["maxDataPoints"])
        query = self._filled(target["expr"], step_s, seconds_of(target["interval"]))
        if target["instant"]:
            return self.prometheus.result(query, start=self.to_s, end=self.to_s, step=1)
        return self._over_the_range(query, step_s)

    def lines(self, title: str) -> dict[str, dict[float, float]]:
        """Return the series of a graph by their legends: values by seconds since ``from_s``."""
        panel = self.panel(title)
        return {
            target["legendFormat"].format().format_map(series["metric"]): {
                at_s - self.from_s: float(text) for at_s, text in series["values"]
            }
            for target in panel["targets"]
            for series in self.series(panel, target)
        }

    def rows(self, title: str) -> list[dict[str, Any]]:
        """Return the rows of a table, by the headings of its columns, before any grouping."""
        panel = self.panel(title)
        headings = panel["transformations"][1]["options"]["renameByName"]
        rows: dict[str, dict[str, Any]] = {}
        for target in panel["targets"]:
            for series in self.series(panel, target):
                row = rows.setdefault(str(series["metric"]), series["metric"])
                row[f"Value #{target['refId']}"] = float(series["values"][0][1])
        return [{headings.get(key, key): it for key, it in row.items()} for row in rows.values()]

    def marks(self, name: str) -> list[dict[str, Any]]:
        """Return the series of an annotation."""
        annotation = next(it for it in self.document["annotations"]["list"] if it["name"] == name)
        step_s = self._step_s(annotation["step"], _PIXELS)
        query = self._filled(annotation["expr"], step_s, seconds_of(annotation["step"]))
        return self._over_the_range(query, step_s)

    def options(self, name: str) -> list[str]:
        """Return the values that the menu of a variable offers."""
        text = self._with_selection(self._variable(name)["query"]["query"])
        selector, label = re.fullmatch(r"label_values\((.*), (\w+)\)", text).groups()
        times = f"start={self.from_s}&end={self.to_s}"
        return self.prometheus.ask(f"label/{label}/values?match[]={quote(selector)}&{times}")

    def _step_s(self, least: str, points: int) -> int:
        wanted_s = (self.to_s - self.from_s) / points
        return max(min(_USUAL_STEPS_S, key=lambda it: abs(it - wanted_s)), seconds_of(least))

    def _over_the_range(self, query: str, step_s: int) -> list[dict[str, Any]]:
        start, end = (at_s // step_s * step_s for at_s in (self.from_s, self.to_s))
        return self.prometheus.result(query, start=start, end=end, step=step_s)

    def _filled(self, expression: str, step_s: int, least_s: int) -> str:
        for name, value in {
            "$__interval": as_grafana_writes(step_s),
            "$__rate_interval": f"{max(step_s + least_s, 4 * least_s)}s",
            "$__range": f"{round(self.to_s - self.from_s)}s",
        }.items():
            expression = expression.replace(name, value)
        return self._with_selection(expression)

    def _with_selection(self, text: str) -> str:
        return re.sub(r"\$([a-z]\w+)", lambda found: self._value_of(found[1]), text)

    def _variable(self, name: str) -> dict[str, Any]:
        return next(it for it in self.document["templating"]["list"] if it["name"] == name)

    def _value_of(self, name: str) -> str:
        """Return the text for a variable. Several values are alternatives of a pattern."""
        variable = self._variable(name)
        if name not in self.chosen and "allValue" in variable:
            return variable["allValue"]
        values = self.chosen.get(name) or self.options(name)
        if not variable["multi"]:
            return values[0] if values else ""
        escaped = [re.sub(r"[$^*{}\[\]+?.()|]", r"\\\\\g<0>", value) for value in values]
        return escaped[0] if len(escaped) == 1 else f"({'|'.join(escaped)})"
