"""The most by which the shortcuts of a simulated run can have changed each of its figures.

Shortcuts leave out messages, so all later delays are other random draws. Events thus move by
milliseconds, which decides now and then on which side of them a request or a heartbeat falls. That
begins no outage and prevents none, so a figure of outages has no error while it is zero.
"""

from __future__ import annotations

import math
from dataclasses import dataclass
from itertools import pairwise

from fusion.chaos.experiment.evidence import Run
from fusion.chaos.experiment.figures import (
    ERROR_BUDGET_USED,
    FIGURES,
    LATENCY,
    LONGEST_OVERLOAD,
    READY_SHARE,
    Approximation,
    FigureScope,
)
from fusion.chaos.experiment.formatting import FigureKey, key_of
from fusion.chaos.experiment.missing_requests import OF_LATENCY, is_of_requests, parties_of
from fusion.chaos.experiment.spec import Comparison, Condition, Experiment
from fusion.spec import Datacenter

#: Share of its time limit that a host, a port or an array may delay an answer that is elided.
PROMPT = 0.05

#: Share by which a delay may differ between two random draws.
_DELAY_SPREAD = 0.5

#: Multiple of the 95th percentile of latencies by which the slowest of other draws may differ.
_SLOWEST = 2.0

#: An outage has two ends, and each may move.
_ENDS = 2


@dataclass(frozen=True, kw_only=True)
class ShortcutErrors:
    """The errors of ``run``, which has taken shortcuts in ``datacenter``."""

    run: Run
    datacenter: Datacenter
    #: Whether a load has changed in skipped time.
    has_sampled_loads: bool
    #: Most that entries which were left out would have added to the used share of a datastore.
    unwritten_share: float

    def by_figure(self, experiment: Experiment) -> dict[str, float]:
        """Return the error of each figure that has one, by figure or by ``figure@pattern``."""
        judged = map(key_of, (*experiment.conditions, *experiment.aborts))
        gauges = (key for key in self.run.samples[-1].values if key.partition("@")[0] in FIGURES)
        keys = dict.fromkeys((*self.run.outcomes, *gauges, *judged))
        errors = {key: self._error_of(key) for key in keys}
        return {key: error for key, error in errors.items() if error}

    def shift_s(self, experiment: Experiment) -> float:
        """Return by how much a period in which a gauge fails may be longer or shorter."""
        intervals_s = (self._interval_s(each.condition) for each in experiment.hypotheses)
        return _ENDS * max((experiment.sample_every_s, *intervals_s))

    def _error_of(self, key: str) -> float:
        parsed = FigureKey.parsed(key)
        # The parties behind a figure do not depend on its bound.
        about = Condition(parsed.figure, Comparison.EQUAL, 0.0, parsed.pattern)
        match FIGURES[parsed.figure].approximation:
            case None:
                return 0.0
            case Approximation.TIMES:
                return self._error_of_times(about)
            case Approximation.REQUESTS:
                return self._error_of_requests(about)
            case Approximation.DELAYS:
                return self._error_of_delays(about)
            case Approximation.LOADS:
                return self._error_of_loads(about)
            case Approximation.SPACE:
                return self.unwritten_share
            case Approximation.ENTRIES:
                return self._error_of_entries(about)

    def _error_of_times(self, about: Condition) -> float:
        run, figure = self.run, FIGURES[about.figure]
        best = 1.0 if figure.is_availability else 0.0
        # An order takes time without an outage, so zero only means that it was very quick.
        if about.figure != "orders_s" and run.outcomes.get(key_of(about)) == best:
            return 0.0
        if is_of_requests(about) and not any(party.gaps for party in parties_of(about, run)):
            # The longest gap is an interval and the latency of the slowest request.
            return self._prompt_s + _SLOWEST * run.outcomes.get(LATENCY, 0.0)
        is_sum = figure.by is FigureScope.SERVICE and not figure.is_longest
        counts = (len(account.outages()) for account in run.accounts)
        outages = max((1, *counts)) if is_sum else 1
        error_s = outages * _ENDS * self._interval_s(about)
        if about.figure == ERROR_BUDGET_USED:
            budget_s = min((service.error_budget_s for service in run.services), default=0.0)
            return error_s / budget_s if budget_s else math.inf
        return error_s / run.lasted_s if figure.is_availability else error_s

    def _interval_s(self, about: Condition) -> float:
        """Return the longest interval of the messages by which a figure is measured."""
        intervals_s = [self.datacenter.heartbeat_interval_s]
        if is_of_requests(about) or FIGURES[about.figure].by is FigureScope.SERVICE:
            intervals_s += (every_s for every_s, _ in self._senders_s())
        return max(intervals_s)

    def _senders_s(self) -> list[tuple[float, float]]:
        """Return the interval and the time limit of each sender of requests."""
        of_clients = [(it.every_s, it.time_limit_s) for it in self.datacenter.clients]
        of_vms = [(it.every_s, it.time_limit_s) for it in self.datacenter.traffic.requests]
        return of_clients + of_vms

    def _error_of_requests(self, about: Condition) -> float:
        parties = parties_of(about, self.run)
        failing = (party for party in parties if party.counts.failed)
        requests = _ENDS * sum(max(len(party.gaps), 1) for party in failing)
        if not requests:
            return 0.0
        if not FIGURES[about.figure].is_availability:
            # A race can decide whether a request fails at once, or makes its sender miss turns.
            return float(requests + sum(party.unsent for party in parties))
        # A request that fails also makes its sender miss the turns until its time limit.
        turns = max(1.0 + limit_s / every_s for every_s, limit_s in self._senders_s())
        return requests * turns / sum(party.counts.due for party in parties)

    def _error_of_delays(self, about: Condition) -> float:
        key = key_of(about)
        if about.figure not in OF_LATENCY:
            return _DELAY_SPREAD * self.run.outcomes.get(key, 0.0)
        values = (sample.values.get(key, 0.0) for sample in self.run.samples)
        # A latency above the time between two measurements comes from a request that was sent.
        usual_s = min(max(self.run.outcomes.get(key, 0.0), *values), self.datacenter.tick_s)
        return self._prompt_s + _DELAY_SPREAD * usual_s

    @property
    def _prompt_s(self) -> float:
        return PROMPT * max((each.time_limit_s for each in self.datacenter.clients), default=0.0)

    def _error_of_loads(self, about: Condition) -> float:
        if self.has_sampled_loads:
            return math.inf
        is_of_shortage = about.figure in (READY_SHARE, LONGEST_OVERLOAD)
        if not is_of_shortage or not self.run.outcomes.get(key_of(about)):
            return 0.0
        # A VM may join or leave a busy host a heartbeat sooner or later, at worst during a peak.
        shift_s = _ENDS * self.datacenter.heartbeat_interval_s
        if about.figure == LONGEST_OVERLOAD:
            return shift_s
        return shift_s / max(self._time_at_peak_load_s(), shift_s)

    def _time_at_peak_load_s(self) -> float:
        """Return the time in which the highest CPU load of the run would do all its work."""
        loads = [
            (sample.at_s, sample.values.get("cpu_used_share", 0.0)) for sample in self.run.samples
        ]
        work_s = sum(load * (to_s - from_s) for (from_s, load), (to_s, _) in pairwise(loads))
        return work_s / max(load for _, load in loads) if work_s else 0.0

    def _error_of_entries(self, about: Condition) -> float:
        if self._has_lost_unwritten_entries(about):
            return math.inf
        # The age of the lost data moves with the first entry that is lost.
        is_age = FIGURES[about.figure].unit == "s" and self.run.outcomes.get(key_of(about))
        return max((every_s for every_s, _ in self._senders_s()), default=0.0) if is_age else 0.0

    def _has_lost_unwritten_entries(self, about: Condition) -> bool:
        """Return whether a loss reaches back further than its entries account for."""
        every_s = {client.name: client.every_s for client in self.datacenter.clients}
        names = {party.name for party in parties_of(about, self.run)}
        return any(
            (client.lost_reach_s or 0.0) > (client.lost + 1) * every_s[client.name]
            for client in self.run.clients
            if client.lost and client.name in names
        )
