"""Result of a survey as plain data: equal surveys have equal results, byte for byte."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import asdict, dataclass, field, replace
from enum import StrEnum
from typing import Any

from cluster.tools.remedies.sorts import Reason, Sort
from cluster.tools.remedies.table import remedy_for
from cluster.tools.survey.analysis.failures import Failure, surveyed_failures
from cluster.tools.survey.analysis.harm import Case, Harm, TrialMethod
from cluster.tools.survey.analysis.open_trials import why_open
from cluster.tools.survey.analysis.services import Basis
from cluster.tools.survey.analysis.side_effects import lost_voters
from cluster.tools.survey.costs.rates import YEAR_S
from cluster.tools.survey.costs.sources import FailureRate, sources_of
from cluster.tools.survey.findings.assumed_failures import assumed_failures, assumed_roles
from cluster.tools.survey.findings.harmless_failures import is_harmless
from cluster.tools.survey.findings.ranking import ranked_singles
from cluster.tools.survey.findings.reasons import Reasons
from cluster.tools.survey.findings.weak_spots import cause_text
from cluster.tools.survey.findings.worst_cases import (
    FailureKind,
    WorstCase,
    untried_cases,
    worst_cases,
)
from cluster.tools.survey.survey import Finding, Survey
from cluster.tools.survey.yearly.assumptions import (
    assumption_of_bound,
    assumptions_of,
    assumptions_of_deaths,
    unknown_facts,
)
from cluster.tools.survey.yearly.causes import DowntimeCause, by_service, causes_of
from cluster.tools.survey.yearly.moves import shifts_of
from cluster.tools.survey.yearly.omissions import (
    in_invalid_trials,
    of_elections_s,
    staying_down,
    untried_pairs_s,
    with_fewer_hosts,
)
from cluster.tools.survey.yearly.verification import Verification
from cluster.tools.survey.yearly.year import Year, high_with_s, year_of
from fusion.availability.services.outages import OutagePeriod
from fusion.health.accounts.documents import account_to_json
from fusion.health.vm_fates.fates import VmFate
from fusion.policy.availability.lost_votes import more_votes
from fusion.settings.services import ServiceSpec
from fusion.spec import Datacenter

#: Periods without answers that follow each other this soon are joined.
_JOINED_S = 0.5


class Verdict(StrEnum):
    """Judgement of an objective; ``UNKNOWN`` before every single failure was tried."""

    MISSED = "missed"
    UNCERTAIN = "uncertain"
    UNKNOWN = "unknown"
    MET = "met"


@dataclass(frozen=True, slots=True)
class YearlyCause:
    """A failure that costs a service ``seconds`` in a year."""

    failure: str
    a_year: float
    seconds: float
    sources: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class ServiceYear:
    """Expected downtime of a service in a year, its bounds, and its causes, the worst first.

    One year in twenty loses more than ``bad_s``. If the times are lower bounds, ``at_least`` has
    the reason, and the objective is never met. Pairs that were not tried add ``untried_pairs_s``
    at most to ``expected_s``; None if no bound is known.
    """

    name: str
    objective: float
    expected_s: float
    low_s: float
    high_s: float
    bad_s: float
    verdict: Verdict
    causes: tuple[YearlyCause, ...]
    at_least: str = ""
    untried_pairs_s: float | None = None

    @property
    def allowed_s(self) -> float:
        """Downtime in a year that the objective allows."""
        return (1.0 - self.objective) * YEAR_S


@dataclass(frozen=True, slots=True)
class Period:
    """Time in which ``lost`` is the share of users without an answer."""

    from_s: float
    to_s: float
    lost: float


@dataclass(frozen=True, slots=True)
class Loss:
    """Time that a service loses before the repair. It may wait for that, or longer.

    Without a repair, the rebuild of a pool ends the wait after ``rebuilt_s``.
    """

    name: str
    lost_s: float
    until_repair: bool
    after_repair: bool = False
    rebuilt_s: float | None = field(default=None, kw_only=True)
    data_lost: bool = field(default=False, kw_only=True)  # volumes of its VMs
    lost_writes_s: float = field(default=0.0, kw_only=True)  # by a restart from a copy


@dataclass(frozen=True, slots=True)
class Effect(Loss):
    """Course of an outage. Where it is a weak spot of the service, it has a reason ``why``.

    Those of one ``sort`` that are ``about`` the same have one ``remedy``.
    """

    why: str = ""
    sort: str = ""
    about: str = ""
    periods: tuple[Period, ...] = ()
    remedy: str = ""


@dataclass(frozen=True, slots=True)
class FailedPart:
    """A failure of a weak spot, from its beginning to its repair."""

    failure: str
    from_s: float
    to_s: float


@dataclass(frozen=True, slots=True)
class WeakSpot:
    """One or two failures that break ``services``; ``beside`` are those that return by themselves.

    The experiment that repeats it has the number ``finding``. If it is ``confirmed``, its figures
    are those of a run without shortcuts.
    """

    finding: int
    failure: str
    services: tuple[Effect, ...]
    beside: tuple[Effect, ...]
    parts: tuple[FailedPart, ...]
    ends_s: float
    more_like_it: int
    lost_entries: float
    confirmed: bool = True
    #: Most time whose writes a restart from a copy can lose.
    lost_writes_s: float = 0.0
    #: Of each service with downtime in that experiment, as JSON.
    accounts: tuple[dict[str, Any], ...] = ()
    #: Fates of all VMs with downtime, just before the repair.
    vms: tuple[VmFate, ...] = ()
    #: Roles of its failed parts that the file only assumes; empty if known parts show it too.
    assumed: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class FailedHost:
    """Host of a single failure, and the ``event`` that happens to it, such as ``dies``."""

    name: str
    cluster: str
    event: str


@dataclass(frozen=True, slots=True)
class SingleFailure:
    """Effects of a failure on the services that lose anything; ``equal`` parts have the same.

    ``cause`` is what it does to the quorum, management or pools; a lost quorum has a ``remedy``.
    """

    failure: str
    equal: int
    effects: tuple[Loss, ...]
    problem: str = ""
    cause: str = ""
    remedy: str = ""
    overfilled: tuple[str, ...] = ()  # hosts
    #: Fates of all VMs with downtime, just before the repair.
    vms: tuple[VmFate, ...] = ()
    #: Place by the harm to VMs, from 1 for the worst.
    rank: int = 0
    #: Role of its part, if the file only assumes that and all equal parts.
    assumed: tuple[str, ...] = ()
    #: None if the part is no host. Equal hosts are in one cluster.
    host: FailedHost | None = None
    #: Whether it causes no more than a failover.
    harmless: bool = False
    #: Longest period whose writes a restart from a copy can lose.
    lost_writes_s: float = 0.0
    #: Whether acknowledged data is lost in another way.
    data_lost: bool = False

    @property
    def loses_data(self) -> bool:
        return self.data_lost or bool(self.lost_writes_s)

    @property
    def vms_down(self) -> int:
        """Number of the VMs that do not return by themselves."""
        return sum(fate.is_down for fate in self.vms)


@dataclass(frozen=True, slots=True)
class SurveyResult:
    """Everything that a survey found out; downtime is for ``period_s``, with ``assumptions``.

    ``quick_runs`` of the ``runs`` took shortcuts, and ``packed_runs`` of those had all hosts in one
    process. ``refuted_runs`` were replaced, since a more exact run showed something else.
    Without ``pairs_planned``, it ended before the number of ``pairs`` was known.
    """

    datacenter: str
    failures: int
    different: int
    runs: int
    pairs: int
    pairs_tried: int
    complete: bool
    runs_with_lost_data: int
    services: tuple[ServiceYear, ...]
    weak_spots: tuple[WeakSpot, ...]
    singles: tuple[SingleFailure, ...]
    rates: tuple[FailureRate, ...]
    services_from: Basis = Basis.FILE
    assumptions: tuple[str, ...] = ()
    period_s: float = YEAR_S
    quick_runs: int = 0
    packed_runs: int = 0
    refuted_runs: int = 0
    verification: Verification | None = None
    pairs_planned: bool = True
    #: Cases whose more exact run did not end, each with the reason in brackets.
    failed_repetitions: tuple[str, ...] = ()
    #: Cases whose trial reached its guard while the world was busy, each with the reason.
    unfinished: tuple[str, ...] = ()
    #: Cases that a known limit of the model leaves open, each with the limit.
    inconclusive: tuple[str, ...] = ()
    #: Clause on why the time until late effects was extrapolated; empty if it was not.
    why_extrapolated: str = ""
    #: Those of the ``assumptions`` that stand for facts which the file lacks.
    unknown_facts: tuple[str, ...] = ()
    #: Whether it is of ``--quick``, which has no pairs, ``services`` and ``rates``.
    deaths_only: bool = False
    #: Groups of clusters that were simulated separately; a single one if it was not split.
    cells: tuple[tuple[str, ...], ...] = ()
    #: Single failures of racks and arrays that were not tried. They can hit most VMs.
    untried_racks_and_arrays: tuple[str, ...] = ()
    #: Number of hosts by cluster.
    cluster_hosts: dict[str, int] = field(default_factory=dict)
    #: Sentences on the VMs that don't fit, if that is why nothing was simulated.
    without_room: tuple[str, ...] = ()

    @property
    def leads_with_failures(self) -> bool:
        """Whether its main result is the effect of each failure, for want of yearly objectives."""
        return self.deaths_only or self.services_from is not Basis.FILE

    @property
    def has_all_pairs(self) -> bool:
        return self.pairs_planned and self.pairs_tried == self.pairs

    def to_json(self) -> dict[str, Any]:
        return asdict(self)


@dataclass(frozen=True, slots=True)
class Surveyed:
    """A result, and what it was calculated from: ``spots`` has the findings of each weak spot."""

    result: SurveyResult
    causes: Sequence[DowntimeCause] = ()
    spots: Sequence[Sequence[Finding]] = ()
    services: Sequence[ServiceSpec] = ()
    #: Only a quick survey has these.
    worst_cases: Mapping[FailureKind, WorstCase] = field(default_factory=dict)


def surveyed(survey: Survey, findings: Iterable[Finding], basis: Basis = Basis.FILE) -> Surveyed:
    """Return what ``survey`` found, with ``findings`` as its weak spots."""
    result = _of_trials(survey, basis)
    causes: Sequence[DowntimeCause] = ()
    if not survey.is_quick:
        causes = causes_of(survey.run.datacenter, survey.measured, shifts_of(survey))
        result = _with_years(result, survey, causes)
    spots = _in_order_of_headline(_spots_of(findings), result)
    assumed = assumed_failures(survey)
    weak_spots = tuple(_spot(survey, number, each, assumed) for number, each in enumerate(spots, 1))
    result = replace(result, weak_spots=weak_spots)
    by_kind = worst_cases(survey) if survey.is_quick else {}
    return Surveyed(result, causes, spots, survey.run.services, by_kind)


def _with_years(
    result: SurveyResult, survey: Survey, causes: Sequence[DowntimeCause]
) -> SurveyResult:
    """Return ``result`` with the yearly downtime of its services, and the assumptions of that."""
    datacenter = survey.run.datacenter
    rates = tuple(sources_of(datacenter, survey.failures))
    down = staying_down(survey)
    omitted = dict(down)
    for name, reason in with_fewer_hosts(datacenter).items():
        omitted[name] = f"{down[name]}; also, {reason}" if name in down else reason
    omitted = in_invalid_trials(survey) | omitted
    services = tuple(sorted(_years(survey, causes, omitted), key=_rank))
    assumptions = assumptions_of(
        datacenter, result.services_from, rates, result.unknown_facts, operator=bool(down)
    )
    if any(each.untried_pairs_s for each in services):
        assumptions += (assumption_of_bound(survey.bounds.extra_s),)
    return replace(result, services=services, rates=rates, assumptions=assumptions)


def _of_trials(survey: Survey, basis: Basis) -> SurveyResult:
    """Return all that the trials have shown, without weak spots and yearly figures."""
    datacenter = survey.run.datacenter
    methods = [each.method for each in survey.run.known.values()]
    lacked_room = any(trial.lacks_room for trial in survey.run.known.values())
    facts = unknown_facts(datacenter, is_quick=survey.is_quick, lacked_room=lacked_room)
    return SurveyResult(
        datacenter=datacenter.name,
        failures=len(survey.failures),
        different=len(survey.classes),
        runs=len(survey.run.known),
        pairs=survey.pairs,
        pairs_tried=survey.pairs_tried,
        complete=survey.complete,
        runs_with_lost_data=sum(
            bool(each.lost_entries or each.lost or each.from_copies)
            for each in survey.run.known.values()
        ),
        services=(),
        weak_spots=(),
        singles=tuple(_singles(survey)),
        rates=(),
        services_from=basis,
        assumptions=assumptions_of_deaths(datacenter, facts),
        quick_runs=len(methods) - methods.count(TrialMethod.EXACT),
        packed_runs=methods.count(TrialMethod.PACKED),
        refuted_runs=len(survey.run.refuted),
        pairs_planned=survey.pairs_planned,
        failed_repetitions=tuple(f"{case} ({why})" for case, why in survey.run.unrepeated.items()),
        unfinished=tuple(
            f"{it.case} ({it.unfinished})" for it in survey.run.known.values() if it.unfinished
        ),
        inconclusive=tuple(
            f"{it.case} ({why})"
            for it in survey.run.known.values()
            if (why := why_open(it, datacenter))
        ),
        why_extrapolated=max((it.why_extrapolated for it in survey.run.known.values()), default=""),
        unknown_facts=facts,
        deaths_only=survey.is_quick,
        cells=survey.run.cells,
        untried_racks_and_arrays=tuple(_untried_racks_and_arrays(survey)),
        cluster_hosts=_cluster_hosts(datacenter),
    )


def _untried_racks_and_arrays(survey: Survey) -> Iterator[str]:
    for group in survey.classes:
        is_tried = survey.alone(group[0]) in survey.run.known
        if group[0].part.role in ("rack", "array") and not is_tried:
            yield from (str(failure.part) for failure in group)


def nothing_tried(
    datacenter: Datacenter, basis: Basis = Basis.FILE, *, is_quick: bool = False
) -> Surveyed:
    """Return the result of a survey that ended before its first run."""
    services = () if is_quick else datacenter.services
    facts = unknown_facts(datacenter, is_quick=is_quick)
    failures = surveyed_failures(datacenter, is_quick=is_quick)
    result = SurveyResult(
        datacenter=datacenter.name,
        failures=len(failures),
        different=0,
        runs=0,
        pairs=0,
        pairs_tried=0,
        complete=False,
        runs_with_lost_data=0,
        services=tuple(_service(each, Year(0.0, 0.0, 0.0), False, ()) for each in services),
        weak_spots=(),
        singles=(),
        rates=(),
        services_from=basis,
        assumptions=assumptions_of_deaths(datacenter, facts)
        if is_quick
        else assumptions_of(datacenter, basis, (), facts),
        pairs_planned=False,
        deaths_only=is_quick,
        cluster_hosts=_cluster_hosts(datacenter),
    )
    by_kind = untried_cases(failures) if is_quick else {}
    return Surveyed(result, services=datacenter.services, worst_cases=by_kind)


def _cluster_hosts(datacenter: Datacenter) -> dict[str, int]:
    return dict(Counter(host.cluster for host in datacenter.hosts))


def _spots_of(findings: Iterable[Finding]) -> list[list[Finding]]:
    """Return the findings of each weak spot, which break several services at once."""
    found: dict[Case, list[Finding]] = {}
    for finding in findings:
        found.setdefault(finding.result.case, []).append(finding)
    return list(found.values())


def _in_order_of_headline(spots: list[list[Finding]], result: SurveyResult) -> list[list[Finding]]:
    """Return ``spots`` in the order of the failures with which ``result`` begins.

    These are all single failures by their rank, or else the largest cause of downtime of the worst
    service. The other weak spots follow in their own order.
    """
    if result.leads_with_failures:
        ranks = {single.failure: single.rank for single in result.singles}
    else:
        ranks = {cause.failure: 1 for worst in result.services[:1] for cause in worst.causes[:1]}
    return sorted(spots, key=lambda spot: ranks.get(cause_text(spot[0].result.case), math.inf))


def _rank(service: ServiceYear) -> tuple[int, float]:
    """Return the place of a service: missed objectives come first, by how much they are missed."""
    allowed_s = max(service.allowed_s, 1.0)
    return list(Verdict).index(service.verdict), -service.expected_s / allowed_s


def _years(
    survey: Survey, causes: Sequence[DowntimeCause], omitted: Mapping[str, str]
) -> Iterator[ServiceYear]:
    """Yield the forecast of each service; ``omitted`` has the reasons for lower bounds."""
    own = by_service(causes)
    complete, untried_s = survey.complete, untried_pairs_s(survey)
    for service in survey.run.services:
        name = service.name
        year, at_least = year_of(name, own[name]), omitted.get(name, "")
        most_s, high_s = None, math.inf
        if untried_s is not None:
            most_s = min(sum(untried_s[name].values(), 0.0), YEAR_S - year.expected_s)
            high_s = high_with_s(name, own[name], untried_s[name]) if most_s else year.high_s
        if complete and not at_least and year.high_s <= (1.0 - service.objective) * YEAR_S < high_s:
            at_least = "untested pairs of failures could make it miss its objective"
        if not at_least and (elections_s := of_elections_s(survey, name, own[name])):
            high_s = high_with_s(name, own[name], elections_s)
            if year.high_s <= (1.0 - service.objective) * YEAR_S < high_s:
                at_least = "it misses its objective if the lost hosts are HA masters"
        found = _service(service, year, complete, own[name], at_least)
        yield replace(found, untried_pairs_s=most_s)


def _service(
    service: ServiceSpec,
    year: Year,
    complete: bool,
    causes: Sequence[DowntimeCause],
    at_least: str = "",
) -> ServiceYear:
    allowed_s = (1.0 - service.objective) * YEAR_S
    verdict = Verdict.UNKNOWN
    if complete:
        verdict = Verdict.MET if year.high_s <= allowed_s and not at_least else Verdict.UNCERTAIN
        verdict = Verdict.MISSED if year.low_s > allowed_s else verdict
    return ServiceYear(
        name=service.name,
        objective=service.objective,
        expected_s=year.expected_s,
        low_s=year.low_s,
        high_s=year.high_s,
        bad_s=year.bad_s,
        verdict=verdict,
        causes=tuple(_causes(causes, year.expected_s)),
        at_least=at_least,
    )


def _causes(causes: Sequence[DowntimeCause], total_s: float) -> list[YearlyCause]:
    """Return the causes of downtime, several terms of one failure together, the worst first.

    They add up to ``total_s``, which is less than their sum if that is longer than a year.
    """
    terms: dict[str, list[DowntimeCause]] = {}
    for cause in causes:
        terms.setdefault(cause.text, []).append(cause)
    share = total_s / sum(cause.seconds for cause in causes) if causes else 1.0
    found = [
        YearlyCause(
            failure=text,
            a_year=sum(each.a_year for each in several),
            seconds=share * sum(each.seconds for each in several),
            sources=tuple(dict.fromkeys(each.source for each in several)),
        )
        for text, several in terms.items()
    ]
    return sorted(found, key=lambda cause: -cause.seconds)


def _spot(
    survey: Survey, number: int, findings: Sequence[Finding], assumed: Collection[Failure]
) -> WeakSpot:
    result, case = findings[0].result, findings[0].result.case
    reasons = Reasons(survey.run.datacenter, survey.impact, survey.run.placement)
    why = {finding.service: reasons.of(result, finding.service) for finding in findings}
    effects = _effects(result.harms, why, survey.run.datacenter)
    return WeakSpot(
        finding=number,
        failure=str(case),
        services=tuple(each for each in effects if each.name in why),
        beside=tuple(each for each in effects if each.name not in why),
        parts=tuple(FailedPart(str(each), at_s, case.repair_s) for at_s, each in case.failures),
        ends_s=case.end_s,
        more_like_it=max(finding.like_it for finding in findings),
        lost_entries=result.lost_entries,
        lost_writes_s=max(finding.harm.lost_writes_s for finding in findings),
        confirmed=result.method is TrialMethod.EXACT,
        accounts=tuple(map(account_to_json, result.accounts.values())),
        vms=result.fates,
        assumed=assumed_roles(case, assumed),
    )


def _singles(survey: Survey) -> list[SingleFailure]:
    """Return the single failures that were tried, the most harmful to services first."""
    reasons = Reasons(survey.run.datacenter, survey.impact, survey.run.placement)
    ranks = {result.case: rank for rank, result in enumerate(ranked_singles(survey), 1)}
    assumed = assumed_failures(survey)
    found = [
        replace(
            _single(survey, group, reasons), rank=ranks[case], assumed=assumed_roles(case, assumed)
        )
        for group in survey.classes
        if (case := survey.alone(group[0])) in ranks
    ]
    return sorted(found, key=_harm)


def _single(survey: Survey, equal: Sequence[Failure], reasons: Reasons) -> SingleFailure:
    """Return the effects of the first of some ``equal`` failures."""
    datacenter, failure = survey.run.datacenter, equal[0]
    result = survey.run.known[survey.alone(failure)]
    effects = tuple(
        Loss(
            each.name,
            each.lost_s,
            each.until_repair,
            each.after_repair,
            rebuilt_s=each.rebuilt_s,
            data_lost=each.data_lost,
            lost_writes_s=each.lost_writes_s,
        )
        for each in _effects(result.harms, {}, datacenter)
    )
    lost = lost_voters(datacenter, [failure])
    votes = (more_votes(datacenter, each, lost) for each in reasons.without_quorum(result))
    return SingleFailure(
        failure=str(failure),
        equal=len(equal),
        effects=effects,
        problem=result.problem,
        cause=reasons.cause_of(result),
        remedy=next(votes, ""),
        overfilled=result.overfilled,
        vms=result.fates,
        host=_failed_host(failure, datacenter),
        harmless=is_harmless(result, reasons) and not why_open(result, datacenter),
        lost_writes_s=result.lost_writes_s,
        data_lost=bool(result.lost) or result.has_unexplained_loss,
    )


def _failed_host(failure: Failure, datacenter: Datacenter) -> FailedHost | None:
    if failure.part.role != "host":
        return None
    host = next(each for each in datacenter.hosts if each.name == failure.part.name)
    return FailedHost(host.name, host.cluster, failure.words)


def _harm(single: SingleFailure) -> tuple[float, float]:
    waiting = sum(each.until_repair for each in single.effects)
    return -waiting, -sum(each.lost_s for each in single.effects)


def loses_anything(harm: Harm) -> bool:
    """Return whether a service loses time or data."""
    return bool(harm.lost_s or harm.stuck or harm.loses_data or harm.lost_writes_s)


def _effects(
    harms: Mapping[str, Harm], why: Mapping[str, Reason], datacenter: Datacenter
) -> tuple[Effect, ...]:
    """Return the effects on services that lose anything, the worst first."""
    found = []
    for name, harm in harms.items():
        if loses_anything(harm) or name in why:
            periods = periods_of(harm.steps)
            effect = Effect(
                name,
                harm.lost_s,
                bool(harm.stuck),
                harm.needs_operator,
                periods=periods,
                rebuilt_s=harm.rebuilt_s if math.isfinite(harm.rebuilt_s) else None,
                data_lost=harm.loses_data,
                lost_writes_s=harm.lost_writes_s,
            )
            if name in why:
                reason = why[name]
                remedy = remedy_for(reason, datacenter)
                if remedy and harm.lost_writes_s and reason.sort is not Sort.OLD_COPY:
                    of_writes = remedy_for(Reason(Sort.OLD_COPY, name), datacenter)
                    remedy += f"; to lose fewer writes, {of_writes}"
                effect = replace(
                    effect,
                    why=reason.text,
                    sort=reason.sort,
                    about=reason.about,
                    remedy=remedy,
                )
            found.append(effect)
    return tuple(sorted(found, key=lambda each: (-each.until_repair, -each.lost_s)))


def periods_of(steps: Sequence[OutagePeriod]) -> tuple[Period, ...]:
    """Return ``steps`` without flicker: those that follow each other at once and are alike are one
    period.
    """
    found: list[Period] = []
    for step in steps:
        period = Period(step.from_s, step.to_s, 1.0 - step.share)
        last = found[-1] if found else None
        if last and period.from_s - last.to_s < _JOINED_S and abs(last.lost - period.lost) < 0.1:
            lost_s = last.lost * (last.to_s - last.from_s) + step.lost_s
            found.pop()
            period = Period(last.from_s, step.to_s, lost_s / (step.to_s - last.from_s))
        found.append(period)
    return tuple(found)
