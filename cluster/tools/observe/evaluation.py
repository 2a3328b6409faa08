"""Evaluation of rules over the past, with the series that Prometheus would have stored.

Prometheus evaluates the expressions. ``promtool`` could record them too, but it leaves out alerts,
and rules cannot use the results of others there.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

import numpy as np
from numpy.typing import NDArray

from cluster.live.launch.prometheus_api import PrometheusServer, QueryFailed
from cluster.tools.observe import remote_write
from cluster.tools.observe.alert_states import alert_states
from cluster.tools.observe.grid import ScrapeGrid
from cluster.tools.observe.rule_series import RuleSeries, merged, not_yet_stored, tabled
from cluster.tools.observe.rules import Rule


@dataclass(frozen=True, slots=True)
class FirstFiring:
    """The time in a run at which an alert first fired; ``file`` is None for a built-in one."""

    alert: str
    at_s: float
    file: str | None


@dataclass(slots=True)
class RuleEvaluation:
    """Evaluates rules over the time of ``grid``, and writes the results to ``server``.

    ``failed`` has an error for each rule that could not be evaluated at some time.
    """

    server: PrometheusServer
    grid: ScrapeGrid
    failed: dict[str, str] = field(default_factory=dict)
    _first_s: dict[tuple[str, str], float] = field(default_factory=dict)  # by name and file

    @property
    def first_fired(self) -> list[FirstFiring]:
        """The alerts that have fired, the earliest first."""
        in_order = sorted((at_s, name, file) for (name, file), at_s in self._first_s.items())
        return [FirstFiring(name, at_s, file or None) for at_s, name, file in in_order]

    def evaluate(self, step: Sequence[Rule]) -> None:
        """Evaluate alerts or recordings of one name, which may write the same series."""
        rules = (rule for rule in step if not rule.obstacle)
        results = [(rule, found) for rule in rules if (found := self._results(rule)).labels]
        if results and step[0].is_alert:
            self._write_alerts(results)
        elif results:
            self._write_recording(step[0], [series for _, series in results])

    def _write_alerts(self, results: Sequence[tuple[Rule, RuleSeries]]) -> None:
        parts = []
        for rule, series in results:
            states = alert_states(series.present, series.times_ms, rule.for_ms, rule.keep_firing_ms)
            states.active[:, -1] = states.firing[:, -1] = False
            ones = replace(series, values=np.ones_like(series.values))
            pending = states.active & ~states.firing
            for state, shown in (("pending", pending), ("firing", states.firing)):
                in_state = replace(ones, present=shown)
                parts.append(in_state.with_labels(__name__="ALERTS", alertstate=state))
            since_s = (states.active_since_ms // 1000).astype(np.float64)
            since = replace(series, values=since_s, present=states.active)
            parts.append(since.with_labels(__name__="ALERTS_FOR_STATE"))
            self._note_firing(rule, series.times_ms[states.firing.any(axis=0)])
        all_series, _ = merged(parts)
        self._write(all_series)

    def _note_firing(self, rule: Rule, times_ms: NDArray[np.int64]) -> None:
        if len(times_ms):
            at_s = round(self.grid.first_s + (int(times_ms[0]) - self.grid.first_ms) / 1000, 3)
            key = rule.name, rule.file
            self._first_s[key] = min(at_s, self._first_s.get(key, at_s))

    def _write_recording(self, rule: Rule, parts: Sequence[RuleSeries]) -> None:
        series, disagree = merged(parts)
        if rule.file:  # it may have the name of a metric, or of an earlier recording
            reader = Rule(rule.name, is_alert=False, expression=f'{{__name__="{rule.name}"}}')
            stored, _ = self._table(reader)
            series, is_repetition = not_yet_stored(series, stored.at(series.times_ms))
            disagree |= not is_repetition
        if disagree:
            self._fail(
                rule, "its series conflicts with another rule or a scraped metric; rename it"
            )
        self._write(series.with_labels(__name__=rule.name))

    def _results(self, rule: Rule) -> RuleSeries:
        """Return the series of a rule, without the evaluations that fail in Prometheus."""
        series, is_ambiguous = self._table(rule)
        if is_ambiguous.any():
            self._fail(rule, "several of its results have the same labels")
        exceeds_limit = series.present.sum(axis=0) > (rule.limit if rule.limit > 0 else np.inf)
        if exceeds_limit.any():
            self._fail(rule, f"it returns more results than its group's limit of {rule.limit}")
        series.present[:, is_ambiguous | exceeds_limit] = False
        return series

    def _table(self, rule: Rule) -> tuple[RuleSeries, NDArray[np.bool_]]:
        grid = self.grid
        step_ms = rule.interval_ms or grid.interval_ms
        evaluations_ms = range(grid.first_ms, grid.time_ms(grid.count - 1) + 1, step_ms)
        times_ms = np.array([*evaluations_ms, grid.time_ms(grid.count)], np.int64)
        found = self._query(rule, evaluations_ms)
        return tabled(((rule.labels_of(it["metric"]), it["values"]) for it in found), times_ms)

    def _query(self, rule: Rule, times_ms: range) -> Iterator[dict[str, Any]]:
        """Yield the results at these times, except for those at which the expression fails."""
        try:
            first_ms, last_ms = times_ms[0], times_ms[-1]
            yield from self.server.query_range(rule.expression, first_ms, last_ms, times_ms.step)
        except QueryFailed as failure:
            if len(times_ms) == 1:
                self._fail(rule, str(failure))
                return
            middle = len(times_ms) // 2
            yield from self._query(rule, times_ms[:middle])
            yield from self._query(rule, times_ms[middle:])

    def _fail(self, rule: Rule, reason: str) -> None:
        self.failed.setdefault(rule.name, f"{rule.file}: {reason}" if rule.file else reason)

    def _write(self, series: RuleSeries) -> None:
        labels = [remote_write.encode_labels(each) for each in series.labels]
        before = np.zeros(len(labels), bool)
        samples = series.times_ms, series.values, series.present
        for body in remote_write.requests(labels, *samples, before):
            self.server.write(body)
