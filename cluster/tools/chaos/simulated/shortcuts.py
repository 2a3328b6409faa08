"""Shortcuts of a simulated experiment: skipping quiet time, and eliding sure requests.

The world says when either is safe. This module adds the cases in which a shortcut would change what
comes *after* it, and reports what was left out. A run with a close call is repeated exactly.
"""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import replace
from fnmatch import fnmatchcase
from itertools import pairwise

from cluster.roles.gateway.gateway import Gateway
from cluster.runtime.quiet import Skip
from cluster.simulated.world.fingerprints import fingerprint_of_records
from cluster.simulated.world.skipping import skipped_writes
from cluster.simulated.world.unwritten_entries import UnwrittenEntries
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.chaos.observation.observer import Observer
from cluster.tools.chaos.simulated.copy_windows import CopyWindows
from cluster.tools.chaos.simulated.elided_requests import (
    PromptGuests,
    has_prompt_storage,
    may_swap,
    shows_its_victims,
)
from cluster.tools.chaos.simulated.steady_periods import AWAKE_S, SteadyOutcomes
from cluster.tools.chaos.simulated.time_skips import TimeSkips
from fusion.availability.alarms import ALARMS
from fusion.chaos.experiment.close_calls import close_calls
from fusion.chaos.experiment.evidence import CloseCall, LeftOut, Run
from fusion.chaos.experiment.figures import FIGURES, Approximation, FigureScope
from fusion.chaos.experiment.shortcut_errors import ShortcutErrors
from fusion.chaos.experiment.spec import MOST_SAMPLES, Condition, Experiment, PlannedFault
from fusion.chaos.faults.kinds import FailureMode
from fusion.storage.local_copies import Replicas
from fusion.vms.guest.client_log import SkippedRequests

_JUDGED_LOADS = "a condition depends on loads that keep changing"
_BEFORE_A_LOSS = "a restart from a copy would lose entries from this period"
_UNWRITTEN_LOSS = "a restart from a copy lost data from a period with skipped requests"
_FILLS_UP = "client entries may fill or nearly fill datastore {}"


class Shortcuts(TimeSkips):
    """The ``RunShortcuts`` of ``experiment``. Make it before the launch, which it shortens too."""

    def __init__(self, world: SimulatedWorld, experiment: Experiment) -> None:
        super().__init__(world, experiment.sample_every_s, keeps_totals=True)
        self._experiment = experiment
        conditions = (*experiment.conditions, *experiment.aborts)
        self._judges_loads = any(map(_is_about_loads, conditions))
        self._used_limits = [it.bound for it in conditions if it.figure == "datastore_used_share"]
        judges_alarms = any(FIGURES[it.figure].by is FigureScope.ALARM for it in conditions)
        self._entries = UnwrittenEntries(world, judges_alarms=judges_alarms)
        #: Instant of the world before which nothing is left out, and the reason.
        self._exact_until_s = 0.0
        self._why_exact = ""
        self._windows = CopyWindows(world.datacenter, ())
        # Random faults are drawn after the launch, which all seeds share.
        is_copied = bool(Replicas(world.datacenter))
        if experiment.random_faults or is_copied or _exact_until_s(experiment.faults)[0]:
            self._exact_until_s = math.inf
        #: Instant of the world from which on all requests are sent.
        self._elides_until_s = math.inf
        #: Number of faults that are known to leave ``_elides_until_s`` as it is.
        self._seen_faults = 0
        #: Whether a host may swap, as of the last change of the records of the VRM.
        self._may_swap = False
        self._records: object = None
        self._gateways: list[Gateway] = []
        #: Datastores that were found short of space, and whether entries were left out by then.
        self._short: dict[str, bool] = {}
        # An order can delay answers in ways that no host shows, and copy what clients have written.
        if has_prompt_storage(world.datacenter) and not experiment.orders:
            world.gateway_made.follow(self._spare_requests)

    def why_too_long(self) -> str:
        """Return a clause on what keeps a run from skipping enough time; empty if nothing does."""
        experiment = self._experiment
        exact_s, why = _exact_until_s(experiment.faults)
        if exact_s / experiment.sample_every_s > MOST_SAMPLES:
            return why
        if experiment.can_run_exactly:
            return ""
        if self._judges_loads and self._loads_vary(experiment.duration_s):
            return _JUDGED_LOADS
        short = self._entries.short_datastores(experiment.duration_s)
        if short:
            return _FILLS_UP.format(short[0])
        if obstacle := self.activity.lasting_obstacle():
            return obstacle
        if self._least_exact_s() / experiment.sample_every_s > MOST_SAMPLES:
            return f"{self.quiet.rare_repetition}, the common multiple of all intervals ('every')"
        return ""

    def _least_exact_s(self) -> float:
        """Return the time that runs exactly around the faults and orders, at best."""
        experiment = self._experiment
        changes_s = {at_s for it in experiment.faults for at_s in (it.at_s, it.at_s + it.lasts_s)}
        changes_s |= {order.at_s for order in experiment.orders}
        within_s = sorted(at_s for at_s in changes_s if 0.0 < at_s < experiment.duration_s)
        return sum(
            self.quiet.least_exact_s(to_s - from_s, follows_change=from_s in changes_s)
            for from_s, to_s in pairwise((0.0, *within_s, experiment.duration_s))
        )

    def begin(self, faults: Sequence[PlannedFault]) -> None:
        super().begin(faults)
        exact_s, self._why_exact = _exact_until_s(faults)
        self._exact_until_s = self.began_s + exact_s if exact_s else 0.0
        first_s = min((each.at_s for each in faults), default=math.inf)
        self.expect_change(first_s)
        faults_s = [each.at_s for each in faults]
        orders_s = [each.at_s for each in self._experiment.orders]
        changes_s = [self.began_s + at_s for at_s in (*faults_s, *orders_s)]
        self._windows = CopyWindows(self._world.datacenter, changes_s)

    def skip(self, observer: Observer, within_s: float) -> float:
        self._check_space(self._world.loop.now_s)
        within_s = min(within_s, self._windows.next_s(self._world.loop.now_s))
        for writes in skipped_writes(self._world) if self._used_limits else ():
            # The instant at which growing snapshots pass a limit has to be measured.
            within_s = min(within_s, writes.time_until_s(self._used_limits))
        if self._world.loop.now_s < self._exact_until_s:
            self.quiet.decline(self._why_exact)
        elif not self._windows.next_s(self._world.loop.now_s):
            self.quiet.decline(_BEFORE_A_LOSS)
        elif self._judges_loads and self._loads_vary(within_s):
            self.quiet.decline(_JUDGED_LOADS)
        else:
            return super().skip(observer, within_s)
        return 0.0

    def left_out(self, run: Run) -> LeftOut:
        found = replace(super().left_out(run), spared_requests=self._elided_requests())
        if not (run.samples and (found.skips or found.spared_requests)):
            return found
        datacenter = self._world.datacenter
        errors = ShortcutErrors(
            run=run,
            datacenter=datacenter,
            has_sampled_loads=self.has_sampled_loads,
            unwritten_share=self._entries.largest_share(self._world.loop.now_s),
        )
        found = replace(found, errors=errors.by_figure(self._experiment))
        shift_s = errors.shift_s(self._experiment)
        calls = [*close_calls(self._experiment, run, datacenter, found, shift_s)]
        filled = (name for name, lacks_entries in self._short.items() if lacks_entries)
        calls += (CloseCall(None, _FILLS_UP.format(name)) for name in filled)
        if not self._windows.cover_losses(run, max(self._exact_until_s, self.began_s)):
            calls.append(CloseCall(None, _UNWRITTEN_LOSS))
        return replace(found, close_calls=tuple(calls))

    def _accepts(self, skip: Skip, requests: SkippedRequests | None) -> bool:
        if requests is None:
            return True
        for name in self._entries.short_datastores(skip.at_s + skip.lasting_s):
            if self._entries.is_written_to(name, requests.answered):
                self.quiet.decline(_FILLS_UP.format(name))
                return False
        return True

    def _check_space(self, now_s: float) -> None:
        """Elide no more requests once a datastore could be full in the exact run."""
        for name in self._entries.short_datastores(now_s):
            if name not in self._short:
                self._short[name] = bool(self.taken or self._elided_requests())
                self._elides_until_s = min(self._elides_until_s, now_s)

    def _elided_requests(self) -> int:
        return sum(each.facts.elided for each in self._gateways if each.facts is not None)

    def _spare_requests(self, gateway: Gateway) -> None:
        self._gateways.append(gateway)
        known = PromptGuests(self._world)
        gateway.spare_requests(SteadyOutcomes(self._world, known, self._needs_requests))

    def _needs_requests(self) -> bool:
        """Return whether all requests have to be sent now."""
        world, now_s = self._world, self._world.loop.now_s
        for span in world.faults[self._seen_faults :]:
            # The effects of such a fault can outlast it, so it ends elision for good.
            if not shows_its_victims(span.fault, world.datacenter):
                self._elides_until_s = min(self._elides_until_s, now_s)
        self._seen_faults = len(world.faults)
        if (records := fingerprint_of_records(world)) != self._records:
            self._records = records
            self._may_swap = may_swap(world)
        is_near_change = now_s >= self.change_s - AWAKE_S or not self._windows.next_s(now_s)
        return (
            is_near_change
            or self._may_swap
            or not self._exact_until_s <= now_s < self._elides_until_s
        )


def _exact_until_s(faults: Sequence[PlannedFault]) -> tuple[float, str]:
    """Return the time of a run before which a shortcut would change a fault, and a clause on it."""
    found = [(0.0, "")]
    for fault in faults:
        mode, kind = fault.kind.spec.mode, fault.kind
        if mode is FailureMode.DEGRADED_NETWORK:
            why = f"the effect of a {kind} fault depends on all earlier messages"
            found.append((fault.at_s + fault.lasts_s, why))
        elif mode in (FailureMode.NO_SPACE, FailureMode.DATA_LOSS):
            why = f"the effect of a {kind} fault depends on all earlier entries"
            found.append((fault.at_s + AWAKE_S, why))
    return max(found)


def _is_about_loads(condition: Condition) -> bool:
    """Return whether ``condition`` needs the loads of all instants, as alarms on usage do."""
    figure = FIGURES[condition.figure]
    if figure.by is FigureScope.ALARM:
        of_usage = (kind for kind in ALARMS if kind.endswith("-usage"))
        return any(fnmatchcase(kind, condition.pattern or "*") for kind in of_usage)
    return figure.approximation is Approximation.LOADS
