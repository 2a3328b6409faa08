"""Survey of a datacenter: trials of every single failure, and then of pairs of failures.

A *case* is one failure of a *part*, such as a host, or two failures with a delay between them. A
*trial* simulates a case up to the repair and beyond. It measures the ``Harm`` to each *service*, a
set of VMs that serve users together: the time that is *lost* without answers, and the share of
users who are *stuck* until the repair. The survey has two outputs. A ``Finding`` is a harm that an
operator should see. A ``MeasuredCost`` goes into the *forecast*, which weighs costs with the rates
of failures to estimate each service's downtime in a year.

1. ``try_singles`` tries one failure of each *class* of equal failures, the most harmful first.
2. ``try_pairs`` tries each class of first failures alone, to see when and where VMs restart.
3. From that, ``_pairs`` plans a pair for each first failure, phase, and class of second failures.
4. ``_try_planned`` tries the pairs, and ``_examine`` records the harm that each of them adds.
5. ``revise`` rebuilds the outputs after the caller has repeated some trials more exactly.

Each step can be interrupted, and the outputs then have the results so far.

**Equal failures.** There are too many cases to try, so one trial stands for all equal cases. Two
failures are equal if the same thing happens to interchangeable parts, such as two hosts of one
model whose VMs have the same specifications and the same roles in services of the same form. Equal
failures may hit different services. ``Equality.exchanged`` maps the services of one failure to
those of the other, which carries a harm over. The survey uses three relations:

- Single failures are compared in the datacenter as it was launched.
- First failures of pairs are compared more strictly if the datacenter is small. The VMs of their
  services must also be spread alike over hosts, racks and arrays, since that decides what a
  second failure can hit.
- Second failures are compared in the datacenter as the first failure has left it. Services that
  the first failure has hit are set ``apart``: they are interchangeable with no other service.

**Pairs.** Only *deaths*, the failures that stop a part, are paired. The second death is tried in up
to three *phases* of the recovery from the first: before its detection, while VMs boot, and before
its repair. The forecast counts only the last phase, because the others last for seconds. The cost
of a pair is the harm that it adds to the harms of its two failures alone. Time may run out, so the
pairs that could add most to the forecast are tried first.

**Cells.** A trial simulates only the *cells* that its failures can reach: groups of clusters that
are independent of the others (``fusion.cells``). Two deaths without a common cell can't add to each
other's harm, so they are no pair.

**Shortcuts.** A trial may take shortcuts, which its ``TrialMethod`` names. A *packed* trial runs
all hosts in one process. That shifts the timing of heartbeats, and so changes a measured loss a
little. ``findings.confirmation`` repeats trials with fewer shortcuts. A repetition that disagrees
*refutes* the earlier result.

**Ranks.** Each case has a *rank*: single failures in their order, and then pairs as ``_in_rounds``
orders them. The outputs are sorted by rank, and not in the order of the trials. So the example that
a report shows for a weakness does not depend on the rates of failures.
"""

from __future__ import annotations

from bisect import insort
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import product
from operator import attrgetter

from cluster.tools.chaos.runner import never_interrupted
from cluster.tools.survey.analysis.equality import Equality
from cluster.tools.survey.analysis.failures import DISKS, Failure, Part, surveyed_failures
from cluster.tools.survey.analysis.harm import (
    FIRST_S,
    Case,
    Harm,
    TrialMethod,
    TrialResult,
    ended_s,
)
from cluster.tools.survey.analysis.impact import ImpactModel, Room
from cluster.tools.survey.analysis.trial_order import most_harmful_first
from cluster.tools.survey.costs.absences import Absences
from cluster.tools.survey.costs.pair_costs import PairBounds, Risk
from cluster.tools.survey.simulation.shortcuts import deviation_s
from cluster.tools.survey.simulation.trials import Trials
from fusion.cells.split import Cell
from fusion.policy.availability.failover_times import stall_s

#: A pair interacts if a service loses this much more than through both failures alone.
MORE_S = 5.0

#: Up to so many parts that can die, pairs are equal only if racks, free room and the spread of
#: services are, too. With more parts, that would leave thousands of pairs to try.
FEW_DEATHS = 100

#: Phases of the recovery from a first failure.
BEFORE_DETECTION = "before its detection"
WHILE_BOOTING = "while VMs boot"
BEFORE_REPAIR = "before its repair"

#: Score of a pair that is expected to break one more service than its failures alone.
_HARMFUL_SCORE = 1.0

#: Divisor that makes a loss in seconds so small that it only orders pairs of the same score.
_TIE_BREAK_S = 1e6

#: Time from the end of a recovery to the second failure of the phase ``BEFORE_REPAIR``.
_AFTER_RECOVERY_S = 2.0

_RANK = attrgetter("rank")


class _PlanningInterruptedError(Exception):
    """The planning of pairs was asked to end."""


@dataclass(frozen=True, slots=True)
class Finding:
    """Harm that a case does to one service."""

    #: Result of the trial, with the case and its harms to all services.
    result: TrialResult
    #: Name of the harmed service, which is a key of ``result.harms``.
    service: str
    #: Number of cases for which it stands, itself included.
    equal: int
    #: Time that the service loses: through a single failure all of it, and through a pair the
    #: excess over its failures alone.
    more_s: float
    #: Rank of the case. Among equally good examples of a weakness, the lowest rank is shown.
    rank: int
    #: Number of other cases that show the same weakness. It is 0 until findings are grouped for a
    #: report.
    like_it: int = 0

    @property
    def harm(self) -> Harm:
        return self.result.harms[self.service]


@dataclass(frozen=True, slots=True)
class MeasuredCost:
    """Cost of one failure, or of a pair in addition to its failures alone."""

    #: One example of the cases: a single failure, or the first and the second of a pair.
    failures: tuple[Failure, ...]
    #: Number of cases that have this cost, the example included.
    equal: int
    #: Harm by service, only for those that are harmed. For a pair, ``Harm.stuck`` is the share of
    #: users that wait until one of both parts is back.
    harms: dict[str, Harm]
    #: For a single failure, all ``equal`` failures; empty for a pair.
    alike: tuple[Failure, ...] = ()
    #: Rank of the case that was tried.
    rank: int = 0
    #: Entry for each service that ``harms`` lacks; None if nothing was measured of these, and for a
    #: pair.
    no_harm: Harm | None = None

    def harms_with(self, services: Iterable[str]) -> Mapping[str, Harm]:
        """Return ``harms`` with entries for ``services``, too."""
        if self.no_harm is None:
            return self.harms
        return dict.fromkeys(services, self.no_harm) | self.harms


@dataclass(frozen=True, slots=True)
class _RecoveryPhase:
    """An instant of the recovery from a first failure, and the datacenter then."""

    name: str
    delay_s: float  # since the failure
    room: Room  # has the host of each VM
    down: frozenset[str]  # VMs that do not answer


@dataclass(frozen=True, slots=True)
class _PlannedPair:
    """A pair of deaths that is to be tried."""

    #: The two failures, with their instants.
    case: Case
    #: Estimate of the harm from the placement, before any trial. It counts 1 for each service that
    #: loses too many VMs only through both failures, and 2 for each service that breaks because VMs
    #: find no room only after both. Its fraction breaks ties.
    score: float
    #: Number of pairs for which it stands in a ``Finding``. It exceeds the product of ``firsts``
    #: and ``seconds`` if unrelated pairs were merged into it.
    equal: int
    #: Phase of the recovery in which the second failure comes.
    phase: str
    #: Failures that equal its first one, which is ``firsts[0]``.
    firsts: Sequence[Failure]
    #: Failures that equal its second one, which is ``seconds[0]``.
    seconds: Sequence[Failure]
    #: Relation by which ``seconds`` are equal: that of the datacenter in this phase.
    second_equality: Equality

    @property
    def counted(self) -> int:
        """Number of pairs for which the forecast counts its harm."""
        return len(self.firsts) * len(self.seconds) if self.phase == BEFORE_REPAIR else 0


class Survey:
    """Tries failures, and collects their costs in ``measured`` and their harms in ``findings``.

    Call ``try_singles``, and then ``try_pairs``.
    """

    def __init__(self, run: Trials, *, is_quick: bool = False) -> None:
        #: Carries out the trials. It keeps their results in ``run.known``, and yields a known
        #: result without a new trial.
        self.run = run
        #: Whether only the deaths of hardware are surveyed.
        self.is_quick = is_quick
        #: All single failures, deaths first.
        self.failures = surveyed_failures(run.datacenter, is_quick=is_quick)
        #: Estimates the effects of failures from the placement, without a trial.
        self.impact = ImpactModel(run.datacenter)
        #: Relation between single failures. Only a quick survey tells VMs outside services apart,
        #: since pairs of failures would multiply the classes that these add.
        self.equality = Equality(self.impact, run.placement, counts_all_vms=is_quick)
        #: Classes of ``failures`` by that relation. The first member of each is the one to try.
        self.classes = self.equality.classes(self.failures)
        #: The member of ``classes`` that each failure is in.
        self._class_of = {each: group for group in self.classes for each in group}
        #: Whether there are so few deaths that first failures are compared strictly.
        self._is_small = sum(each.deadly for each in self.failures) <= FEW_DEATHS
        #: Relation between the first failures of pairs.
        self._first_equality = self.equality.with_spread() if self._is_small else self.equality
        #: Times for which parts and their VMs are still missing after a repair.
        self._absences = Absences(self.impact, self.equality.room, run.lasts_s)
        #: Upper bounds of what a pair adds to the forecast, which are known before its trial.
        self.bounds = PairBounds(self.impact, self._absences, run.lasts_s)
        #: Cache of ``_classes_of_firsts``; None until that has finished once.
        self._first_classes: list[list[Failure]] | None = None
        #: The last complete plan of pairs; None before there is one. ``revise`` keeps it.
        self._planned: dict[Case, _PlannedPair] | None = None
        #: Number of the classes of first failures; 0 until they are known.
        self.firsts = 0
        #: Number of those that were tried alone, for the display of progress.
        self.firsts_tried = 0
        #: Number of those whose pairs are planned, for the same purpose.
        self.firsts_planned = 0
        self._clear_outputs()

    def _clear_outputs(self) -> None:
        #: Number of planned pairs. It counts only if ``pairs_planned``.
        self.pairs = 0
        #: Number of those whose results were examined.
        self.pairs_tried = 0
        #: The other planned pairs; None until the trials of pairs begin.
        self._untried: dict[Case, _PlannedPair] | None = None
        #: Losses in packed trials that are so near to ``MORE_S`` that an exact trial could fall on
        #: the other side of it. Sorted by rank.
        self.near_threshold: list[Finding] = []
        #: Harms that an operator should see, sorted by rank.
        self.findings: list[Finding] = []
        #: Costs of all single failures so far, and of the pairs that add harm, sorted by rank.
        self.measured: list[MeasuredCost] = []

    @property
    def complete(self) -> bool:
        """Whether every class of single failures has a result.

        A trial whose process has failed does not count. It has a problem, and no harms.
        """
        results = (self.run.known.get(self.alone(group[0])) for group in self.classes)
        return all(each is not None and (each.harms or not each.problem) for each in results)

    @property
    def pairs_planned(self) -> bool:
        """Whether the number of ``pairs`` is known."""
        return self._untried is not None

    def alone(self, failure: Failure) -> Case:
        """Return the case in which only ``failure`` occurs."""
        return Case.of(failure, self.run.lasts_s)

    @cached_property
    def singles_by_harm(self) -> list[Failure]:
        """The first failure of each class, in the order of the trials."""
        return most_harmful_first(self.classes, self.impact, self.equality.room)

    def try_singles(self, interrupted: Callable[[], bool] = never_interrupted) -> None:
        """Try one failure of each class, the most harmful first."""
        ranks = {self.alone(group[0]): rank for rank, group in enumerate(self.classes, start=1)}
        cases = [self.alone(each) for each in self.singles_by_harm]
        try:
            for result in self.run.run(cases, interrupted):
                self._examine_single(result, ranks[result.case])
        finally:
            # Reports and forecasts read ``known`` in its order. Other callers hold it too.
            known, after_singles = self.run.known, len(ranks) + 1
            for case in sorted(known, key=lambda each: ranks.get(each, after_singles)):
                known[case] = known.pop(case)

    def _examine_single(self, result: TrialResult, rank: int) -> None:
        """Record the costs and findings of the class of single failures with this ``rank``."""
        group = self.classes[rank - 1]
        for cost in self._costs_of_singles(group, result):
            insort(self.measured, replace(cost, rank=rank), key=_RANK)
        for service, harm in result.harms.items():
            if result.case.is_power_cut:  # all services stop, so only their return matters
                is_harmed = harm.stay_down
            else:
                is_harmed = harm.lost_s >= MORE_S or bool(harm.stuck)
            if is_harmed or result.loses_data(service) or result.problem:
                finding = Finding(result, service, equal=len(group), more_s=harm.lost_s, rank=rank)
                insort(self.findings, finding, key=_RANK)

    def _costs_of_singles(
        self, group: Sequence[Failure], result: TrialResult
    ) -> Iterator[MeasuredCost]:
        """Yield the cost of each failure in ``group``: equal ones may break different services."""
        no_harm = result.no_harm
        harms = {service: harm for service, harm in result.harms.items() if harm != no_harm}
        # Failures that map the services in the same way share one cost.
        by_exchange: dict[frozenset[tuple[str, str]], list[Failure]] = {}
        for each in group:
            exchanged = self.equality.exchanged(group[0], each) if result.harms else {}
            by_exchange.setdefault(frozenset(exchanged.items()), []).append(each)
        for exchange, failures in by_exchange.items():
            exchanged = dict(exchange)
            yield MeasuredCost(
                failures=(failures[0],),
                equal=len(failures),
                harms={exchanged.get(name, name): harm for name, harm in harms.items()},
                alike=tuple(failures),
                no_harm=no_harm if result.harms else None,
            )

    def _harms_alone(self, failure: Failure) -> Mapping[str, Harm]:
        """Return the effects of ``failure`` by itself, known from an equal one."""
        tried = self._class_of[failure][0]
        result = self.run.known.get(self.alone(tried))
        if result is None:
            return {}
        exchanged = self.equality.exchanged(tried, failure)
        return {exchanged.get(name, name): harm for name, harm in result.harms.items()}

    def try_pairs(self, interrupted: Callable[[], bool] = never_interrupted) -> None:
        """Try pairs, first those that could add most to the forecast of a service."""
        with suppress(_PlanningInterruptedError):
            first_classes = self._classes_of_firsts(interrupted)
            firsts = [self.alone(group[0]) for group in first_classes]
            self.firsts_tried = 0
            for _ in self.run.run(firsts, interrupted):
                self.firsts_tried += 1
            if self.firsts_tried == len(firsts):
                self._planned = {pair.case: pair for pair in self._pairs(interrupted)}
                self._try_planned(self._planned, interrupted)

    def _try_planned(
        self, pairs: Mapping[Case, _PlannedPair], interrupted: Callable[[], bool]
    ) -> None:
        """Try ``pairs`` in the order of their bounds, and examine each result."""
        self.pairs = len(pairs)
        self._untried = dict(pairs)
        first_rank = len(self.classes) + 1  # behind the single failures
        ranked = _in_rounds(list(pairs.values()))
        ranks = {case: rank for rank, case in enumerate(ranked, start=first_rank)}
        for result in self.run.run(self._by_bound(pairs.values()), interrupted):
            if result.harms:  # else its process has failed, and the pair could cost anything
                self._examine(result, pairs[result.case], ranks[result.case])
                self.pairs_tried += 1
                del self._untried[result.case]

    def _by_bound(self, pairs: Iterable[_PlannedPair]) -> list[Case]:
        """Return the cases by the most that they could cost, and equal ones by their rank."""
        all_pairs = list(pairs)
        most_s = {
            each.case: each.counted * sum(self.bounds.most_s(*self._risks(each)).values())
            for each in all_pairs
        }
        return sorted(_in_rounds(all_pairs), key=lambda case: -most_s[case])

    def _risks(self, pair: _PlannedPair) -> tuple[Risk, Risk]:
        """Return the traits of both deaths on which the bound of ``pair`` depends."""
        return self.bounds.risk_of(pair.firsts[0]), self.bounds.risk_of(pair.seconds[0])

    def untried_pairs(self) -> Mapping[tuple[Risk, Risk], int]:
        """Return how many pairs the forecast still lacks, by the risks of their two deaths.

        An untried pair of a phase that the forecast does not count adds 0 to its entry.
        """
        if self._untried is None:
            return self._possible_pairs()
        counts = Counter[tuple[Risk, Risk]]()
        for pair in self._untried.values():
            counts[self._risks(pair)] += pair.counted
        return counts

    def _possible_pairs(self) -> Mapping[tuple[Risk, Risk], int]:
        """Return the number of pairs of different deaths that have a cell in common, by risks."""
        all_cells = frozenset(self.run.cells)
        # Until the trial of a death has ended, nobody knows whether it spreads.
        deaths = Counter(
            (self.bounds.risk_of(it), self._cells_of(it) if self._is_tried(it) else all_cells)
            for it in self._deaths
        )
        counts = Counter[tuple[Risk, Risk]]()
        for first, second in product(deaths, deaths):
            (first_risk, first_cells), (second_risk, second_cells) = first, second
            if not first_cells.isdisjoint(second_cells):
                others = deaths[second] - (first == second)
                counts[first_risk, second_risk] += deaths[first] * others
        return counts

    def _is_tried(self, failure: Failure) -> bool:
        return self.alone(self._class_of[failure][0]) in self.run.known

    def revise(self, interrupted: Callable[[], bool] = never_interrupted) -> None:
        """Examine all results again, since repetitions have replaced some.

        Pairs are planned from the results of single failures. So they are planned anew after a
        result was refuted, unless the time had run out before the last pair, or runs out now.
        """
        ran_all_pairs = self._untried is not None and self._untried.keys() <= self.run.known.keys()
        self._clear_outputs()
        self.try_singles(_start_no_trials)
        if ran_all_pairs and self.run.refuted and not interrupted():
            self.try_pairs(interrupted)
        if self._planned is not None and not self.pairs_planned:
            self._try_planned(self._planned, _start_no_trials)

    @cached_property
    def _deaths(self) -> list[Failure]:
        return [each for each in self.failures if each.deadly]

    def _classes_of_firsts(self, interrupted: Callable[[], bool]) -> list[list[Failure]]:
        """Return the deaths in groups that are equal as the first of a pair."""
        if self._first_classes is None:
            groups = [group for group in self.classes if group[0].deadly]
            if self._is_small:
                # Split the classes by the spread of services, and then by racks and free room.
                equality = self._first_equality
                by_spread = (finer for group in groups for finer in equality.classes(group))
                groups = [
                    finer
                    for group in by_spread
                    for finer in equality.with_others(_until(interrupted, group), self._deaths)
                ]
            self._first_classes = groups
            self.firsts = len(groups)
        return self._first_classes

    def _pairs(self, interrupted: Callable[[], bool]) -> Iterator[_PlannedPair]:
        """Yield a pair for each class of first failures, phase, and class of second failures."""
        # Time that a service loses through each part alone, if it recovers without the repair.
        restart_losses_s: dict[Part, float] = {}
        for finding in self.findings:
            if not finding.harm.stuck:
                _, failure = finding.result.case.failures[0]
                # In steps, so that the phase of a client doesn't decide the rank of a pair.
                restart_losses_s[failure.part] = MORE_S * round(finding.more_s / MORE_S)
        self.firsts_planned = 0
        for firsts in self._classes_of_firsts(interrupted):
            first_result = self.run.known.get(self.alone(firsts[0]))
            if first_result is not None:
                yield from self._pairs_after(firsts, first_result, restart_losses_s, interrupted)
            self.firsts_planned += 1

    def _pairs_after(
        self,
        firsts: Sequence[Failure],
        first_result: TrialResult,
        restart_losses_s: Mapping[Part, float],
        interrupted: Callable[[], bool],
    ) -> Iterator[_PlannedPair]:
        """Yield the pairs that begin with one of the equal failures ``firsts``.

        Pairs that look harmless and have nothing in common are merged further: one stands for all
        whose second parts have the same role.
        """
        first = firsts[0]
        room_at_launch = self.equality.room
        hit_services = [name for name, harm in first_result.harms.items() if harm.lost_s]
        first_cells = self._cells_of(first)
        interacting = (it for it in self._deaths if not first_cells.isdisjoint(self._cells_of(it)))
        candidates = [each for each in interacting if self._can_meet(first, each)]
        dead_hosts = self.impact.hosts_of(first)
        # A pair is not to blame for VMs that find no other host after one of its deaths alone.
        homeless_by_first = room_at_launch.homeless(dead_hosts)
        for phase in self._phases(first_result):
            second_equality = self._first_equality.after_failure(
                phase.room, down=phase.down, apart=hit_services, dead=dead_hosts
            )
            unrelated: dict[str, _PlannedPair] = {}  # by the role of the second part
            for seconds in second_equality.classes(_until(interrupted, candidates)):
                second = seconds[0]
                homeless_by_second = room_at_launch.homeless(self.impact.hosts_of(second))
                score = self.impact.score(
                    first,
                    second,
                    alone=homeless_by_first | homeless_by_second,
                    down=phase.down,
                    room=phase.room,
                )
                score += restart_losses_s.get(second.part, 0.0) / _TIE_BREAK_S
                timed_failures = (FIRST_S, first), (FIRST_S + phase.delay_s, second)
                pair = _PlannedPair(
                    case=Case(timed_failures, restart_s=self.run.lasts_s),
                    score=score,
                    equal=len(firsts) * len(seconds),
                    phase=phase.name,
                    firsts=firsts,
                    seconds=seconds,
                    second_equality=second_equality,
                )
                looks_harmless = score < _HARMFUL_SCORE
                if looks_harmless and self.impact.apart(first, second, room_at_launch):
                    role = second.part.role
                    unrelated[role] = _merged(pair, unrelated.get(role))
                else:
                    yield pair
            yield from unrelated.values()

    def _cells_of(self, failure: Failure) -> frozenset[Cell]:
        """Return the cells that ``failure`` can affect, as far as the trials so far show."""
        tried = self.run.known.get(self.alone(self._class_of[failure][0]))
        has_spread = tried is not None and tried.has_spread
        return frozenset(self.run.cells if has_spread else self.run.cells_reached(failure))

    def _can_meet(self, first: Failure, second: Failure) -> bool:
        """Return whether ``second`` is a death that can follow ``first``: it stops other parts."""
        first_hosts = self.impact.hosts_of(first)
        second_hosts = self.impact.hosts_of(second)
        if DISKS in (first.part.role, second.part.role):  # disks can be lost on a host that runs
            first_hosts = frozenset(self.impact.pools.taken_by(first))
            second_hosts = frozenset(self.impact.pools.taken_by(second))
        return second.deadly and first.part != second.part and first_hosts.isdisjoint(second_hosts)

    def _examine(self, result: TrialResult, pair: _PlannedPair, rank: int) -> None:
        """Compare a pair with its failures alone, and record the harm that it adds.

        A pair can add lost time, users that are stuck until the repair, and the need for an
        operator.
        """
        # For each failure: its harms alone, and the time by which it leads the second failure.
        singles = [
            (harms, result.case.last_s - began_s)
            for began_s, failure in result.case.failures
            if (harms := self._harms_alone(failure))
        ]
        costs: dict[str, Harm] = {}
        uncertainty_s = deviation_s(self.run.datacenter, result.method)
        is_packed = result.method is TrialMethod.PACKED
        for service, harm in result.harms.items():
            harms_alone = [harms[service] for harms, _ in singles]
            # Both are repaired at one instant, so the first lasts longer than it did alone.
            lost_alone_s = sum(
                harms[service].until_repair(lead_s + harm.lasted_s) for harms, lead_s in singles
            )
            more_s = harm.lost_s - lost_alone_s
            more_stuck = _more_stuck(harm, harms_alone)
            finding = Finding(result, service, equal=pair.equal, more_s=more_s, rank=rank)

            is_near_threshold = abs(more_s - MORE_S) < uncertainty_s
            if is_packed and harm.lost_s and not more_stuck and is_near_threshold:
                insort(self.near_threshold, finding, key=_RANK)

            needs_operator_alone = any(each.needs_operator for each in harms_alone)
            newly_needs_operator = harm.needs_operator and not needs_operator_alone
            is_worse = more_stuck or newly_needs_operator or more_s > MORE_S
            if is_worse or result.loses_data(service) or result.problem:
                insort(self.findings, finding, key=_RANK)
                costs[service] = self._added_cost(
                    finding, more_stuck=more_stuck, needs_operator_alone=needs_operator_alone
                )
        if pair.counted and costs:
            for each in self._costs_of_pairs(pair, costs):
                insort(self.measured, replace(each, rank=rank), key=_RANK)

    def _added_cost(
        self, finding: Finding, *, more_stuck: float, needs_operator_alone: bool
    ) -> Harm:
        """Return the harm that a pair adds, in a form that holds for any time of repair.

        Real repairs take far longer than those of a trial. So the forecast charges ``lost_s`` once,
        and the share ``stuck`` for as long as both parts are absent. A part is absent until its
        repair, and for ``absent_s`` after it while it boots. The rebuild of a pool ends the wait
        after ``rebuilt_s`` at the latest.
        """
        harm = finding.harm
        first_absent_s, second_absent_s = (
            self._absences.after_repair_s(failure, finding.service)
            for _, failure in finding.result.case.failures
        )
        # The forecast adds the wait of stuck users itself, so their wait in the trial is taken out.
        wait_until_repair_s = more_stuck * harm.lasted_s
        wait_after_repair_s = more_stuck * min(first_absent_s, second_absent_s)
        before_repair_s = max(finding.more_s - wait_until_repair_s, 0.0)
        after_repair_s = max(harm.after_s - wait_after_repair_s, 0.0)
        once_s = before_repair_s + after_repair_s
        if harm.can_time_out and not needs_operator_alone:
            # A real repair outlasts the disk timeouts of guests, which then need a reboot.
            once_s += harm.reboot_s
        return Harm(
            lost_s=once_s,
            stuck=more_stuck,
            after_s=0.0,  # included in lost_s
            reason=harm.reason,
            stay_down=harm.needs_operator,
            rebuilt_s=harm.rebuilt_s,
            absent_s=(first_absent_s, second_absent_s),
        )

    def _costs_of_pairs(
        self, pair: _PlannedPair, harms: Mapping[str, Harm]
    ) -> Iterator[MeasuredCost]:
        """Yield the cost of the pairs that equal ``pair``, for each service that they break.

        A harmed service is mapped twice: for an equal second failure, then for an equal first one.
        """
        first, second = (failure for _, failure in pair.case.failures)
        # Each equal failure, with its map from the services of the trial to its own.
        seconds = [(each, pair.second_equality.exchanged(second, each)) for each in pair.seconds]
        firsts = [(each, self._first_equality.exchanged(first, each)) for each in pair.firsts]
        for service, harm in harms.items():
            # Second failures by the service that they would harm after ``first``.
            seconds_by_service: dict[str, list[Failure]] = {}
            for equal_second, exchanged in seconds:
                mapped_once = exchanged.get(service, service)
                seconds_by_service.setdefault(mapped_once, []).append(equal_second)

            counts = Counter[str]()  # of pairs, by the service that they harm
            examples: dict[str, tuple[Failure, Failure]] = {}
            for equal_first, exchanged in firsts:
                for mapped_once, equal_seconds in seconds_by_service.items():
                    harmed = exchanged.get(mapped_once, mapped_once)
                    counts[harmed] += len(equal_seconds)
                    if harmed not in examples:
                        example = equal_seconds[0]
                        if equal_first != first:
                            example = self._second_after(equal_first, example, harmed)
                        examples[harmed] = equal_first, example
            for harmed, count in counts.items():
                yield MeasuredCost(failures=examples[harmed], equal=count, harms={harmed: harm})

    def _second_after(self, first: Failure, like: Failure, service: str) -> Failure:
        """Return a failure that equals ``like``, and can follow ``first``.

        One that hits ``service`` is preferred. If none can follow, ``like`` itself is returned.
        """
        possible = [each for each in self._class_of[like] if self._can_meet(first, each)]
        return max(possible, key=lambda each: self.equality.serves(each, service), default=like)

    def _phases(self, first: TrialResult) -> Iterator[_RecoveryPhase]:
        """Yield the phases of the recovery from ``first``, as its failovers show them."""
        [(_, failure)] = first.case.failures
        lost_vms = frozenset(each.vm for each in first.recoveries)
        restarts = [each for each in first.recoveries if ended_s(each) < first.case.repair_s]
        new_hosts = {each.vm: each.to_host for each in restarts}
        room_before = self.equality.room
        room_after = room_before
        if new_hosts:
            room_after = Room(self.impact, {**room_before.placement, **new_hosts})

        if first.recoveries:
            detect_s = dict(first.recoveries[0].phases).get("detect", 0.0)
            delay_s = round(detect_s / 2)
            yield _RecoveryPhase(BEFORE_DETECTION, delay_s, room=room_before, down=lost_vms)

        if restarts:
            slowest = max(restarts, key=ended_s)
            mid_boot_s = ended_s(slowest) - dict(slowest.phases).get("boot", 0.0) / 2
            delay_s = round(mid_boot_s - FIRST_S)
            yield _RecoveryPhase(WHILE_BOOTING, delay_s, room=room_after, down=lost_vms)

        on_dead_part = self.impact.running_on(failure.part, room_after)
        still_down = lost_vms - {each.vm for each in restarts}
        still_down |= on_dead_part & room_before.placement.keys()
        recovered_s = max(map(ended_s, restarts), default=FIRST_S)
        # A pool, a datastore on the disks of hosts, halts I/O for a while when it loses a host.
        stalls_a_pool = self.impact.pools.taken_by(failure) & self.impact.pools.hosts
        if stalls_a_pool:
            recovered_s = max(recovered_s, FIRST_S + stall_s(self.run.datacenter))
        delay_s = round(recovered_s - FIRST_S + _AFTER_RECOVERY_S)
        yield _RecoveryPhase(BEFORE_REPAIR, delay_s, room=room_after, down=still_down)


def _start_no_trials() -> bool:
    """Interrupt a run at once, so that it yields only the results that are known already."""
    return True


def _until(interrupted: Callable[[], bool], deaths: Iterable[Failure]) -> Iterator[Failure]:
    """Yield ``deaths``, and end the planning as soon as ``interrupted`` returns true."""
    for death in deaths:
        if interrupted():
            raise _PlanningInterruptedError
        yield death


def _more_stuck(of_pair: Harm, alone: Iterable[Harm]) -> float:
    """Return the share of users that wait for the repair only if both failures meet."""
    # A wait that a rebuild would have ended does not account for a longer one.
    lasting = (each for each in alone if each.rebuilt_s + MORE_S >= of_pair.rebuilt_s)
    stuck_alone = max((each.stuck for each in lasting), default=0.0)
    return max(of_pair.stuck - stuck_alone, 0.0)


def _merged(one: _PlannedPair, other: _PlannedPair | None) -> _PlannedPair:
    """Return the pair that looks worse, which stands for both."""
    if other is None:
        return one
    worse = max(other, one, key=lambda each: each.score)
    return replace(worse, equal=one.equal + other.equal)


def _in_rounds(pairs: Sequence[_PlannedPair]) -> list[Case]:
    """Return the cases of ``pairs`` by their rank: in three rounds, and within each by score.

    Round 1 has one pair of each kind, which is the roles of both parts and the phase. Round 2 has
    the pairs that look harmful, each in one phase only. Round 3 has all others.
    """
    seen_kinds = set()
    seen_failures = set()
    rounds: dict[Case, int] = {}
    for pair in sorted(pairs, key=lambda each: (-each.score, each.phase != BEFORE_REPAIR)):
        failures = tuple(failure for _, failure in pair.case.failures)
        kind = (*(failure.part.role for failure in failures), pair.phase)
        if kind not in seen_kinds:
            rounds[pair.case] = 1
        elif pair.score >= _HARMFUL_SCORE and failures not in seen_failures:
            rounds[pair.case] = 2
        else:
            rounds[pair.case] = 3
        seen_kinds.add(kind)
        seen_failures.add(failures)
    return sorted(rounds, key=rounds.__getitem__)
