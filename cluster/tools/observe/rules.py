"""Evaluation of rule files over the past, with the series that Prometheus would have stored.

Prometheus evaluates the expressions. ``promtool`` could record them too, but it leaves out alerts,
and rules cannot use the results of others there.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import numpy as np
import yaml
from numpy.typing import NDArray

from cluster.live.launch.prometheus_api import PrometheusServer, QueryFailed
from cluster.telemetry.observe.places import RULES
from cluster.tools.observe import remote_write
from cluster.tools.observe.grid import ScrapeGrid

_UNITS_MS = {"ms": 1, "s": 1000, "m": 60_000, "h": 3_600_000, "d": 86_400_000}

Labels = Mapping[str, str]


def rules_in(folder: Path) -> list[dict[str, Any]]:
    """Return the rules that were written to ``folder``; recordings come first, in their order."""
    files = sorted((folder / RULES).glob("*.yaml"))
    groups = [group for file in files for group in yaml.safe_load(file.read_bytes())["groups"]]
    return sorted((rule for it in groups for rule in it["rules"]), key=lambda it: "alert" in it)


def active_since(present: NDArray[np.bool_]) -> NDArray[np.int64]:
    """Return for each evaluation the first one since which its row has been ``present``."""
    columns = np.arange(present.shape[1])
    return np.maximum.accumulate(np.where(present, 0, columns + 1), axis=1)


@dataclass(frozen=True, slots=True)
class FirstFiring:
    """The time in a run at which an alert first fired."""

    alert: str
    at_s: float


@dataclass(slots=True)
class RuleEvaluation:
    """Evaluates rules at each scrape of ``grid``, and writes the results to ``server``.

    ``fired`` has the alerts that have fired, and ``failed`` an error for each rule that
    could not be evaluated at some scrape.
    """

    server: PrometheusServer
    grid: ScrapeGrid
    fired: dict[str, FirstFiring] = field(default_factory=dict)
    failed: dict[str, str] = field(default_factory=dict)

    def evaluate(self, rule: Mapping[str, Any]) -> None:
        labels, values, present = self._results(rule)
        if not labels:
            return
        if "record" in rule:
            self._write(labels, {"__name__": rule["record"]}, values, present)
            return
        since = active_since(present)
        lasted_ms = (np.arange(present.shape[1]) - since) * self.grid.interval_ms
        firing = present & (lasted_ms >= _duration_ms(rule.get("for", "")))
        named = {"alertname": rule["alert"]}
        for state, shown in (("pending", present & ~firing), ("firing", firing)):
            more = {"__name__": "ALERTS", "alertstate": state, **named}
            self._write(labels, more, np.ones(present.shape), shown)
        since_s = (self.grid.first_ms + since * self.grid.interval_ms) // 1000
        more = {"__name__": "ALERTS_FOR_STATE", **named}
        self._write(labels, more, since_s.astype(np.float64), present)
        if firing.any():
            name, at_s = rule["alert"], self.grid.instant_s(int(firing.any(axis=0).argmax()))
            if name not in self.fired or at_s < self.fired[name].at_s:
                self.fired[name] = FirstFiring(name, at_s)

    def _results(
        self, rule: Mapping[str, Any]
    ) -> tuple[list[Labels], NDArray[np.float64], NDArray[np.bool_]]:
        """Return the series of a rule. One more column than there are scrapes ends them."""
        grid = self.grid
        points: dict[frozenset[tuple[str, str]], list[tuple[float, str]]] = {}
        for series in self._query(rule, 0, grid.count - 1):
            labels = {**series["metric"], "__name__": "", **rule.get("labels", {})}
            points.setdefault(frozenset(labels.items()), []).extend(series["values"])
        shape = len(points), grid.count + 1
        values, present = np.zeros(shape), np.zeros(shape, bool)
        for row, pairs in enumerate(points.values()):
            times_s, texts = zip(*pairs, strict=True)
            columns = np.rint((np.array(times_s) * 1000 - grid.first_ms) / grid.interval_ms)
            where = row, columns.astype(int)
            values[where], present[where] = list(map(float, texts)), True
        return [dict(each) for each in points], values, present

    def _query(self, rule: Mapping[str, Any], first: int, last: int) -> Iterator[dict[str, Any]]:
        """Yield the results at these scrapes, except for those at which the expression fails."""
        grid = self.grid
        try:
            times_ms = grid.time_ms(first), grid.time_ms(last), grid.interval_ms
            yield from self.server.query_range(rule["expr"], *times_ms)
        except QueryFailed as failure:
            if first == last:
                self.failed.setdefault(rule.get("alert") or rule["record"], str(failure))
                return
            middle = (first + last) // 2
            yield from self._query(rule, first, middle)
            yield from self._query(rule, middle + 1, last)

    def _write(
        self,
        labels: Sequence[Labels],
        more: Labels,
        values: NDArray[np.float64],
        present: NDArray[np.bool_],
    ) -> None:
        encoded = [remote_write.encode_labels({**each, **more}) for each in labels]
        times_ms, before = self.grid.times_ms(0, present.shape[1]), np.zeros(len(labels), bool)
        for body in remote_write.requests(encoded, times_ms, values, present, before):
            self.server.write(body)


def _duration_ms(text: str) -> int:
    return sum(int(count) * _UNITS_MS[unit] for count, unit in re.findall(r"(\d+)([a-z]+)", text))
