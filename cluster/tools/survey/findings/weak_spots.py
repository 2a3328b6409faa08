"""Weak spots: findings that matter, each once, with the reason why the service is down."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace

from cluster.tools.chaos.runner import never_interrupted
from cluster.tools.remedies.sorts import Reason, Sort
from cluster.tools.survey.analysis.failures import Failure, Part
from cluster.tools.survey.analysis.harm import Case, TrialResult
from cluster.tools.survey.costs.rates import YEAR_S
from cluster.tools.survey.findings.assumed_failures import assumed_failures
from cluster.tools.survey.findings.ranking import ranked_singles
from cluster.tools.survey.findings.reasons import Reasons
from cluster.tools.survey.survey import Finding, Survey
from cluster.tools.survey.yearly.causes import causes_of

#: Share of the harm that has to remain when a rack is replaced by one of its hosts.
ENOUGH = 0.8

#: Share of the downtime that the objective allows in a year. A service that returns by itself is as
#: it should be, unless one failure costs more.
MOST_AT_ONCE = 0.5

#: Weaknesses of nearly every datacenter, which surprise nobody.
_USUAL = (Sort.ALONE, Sort.DATASTORE, Sort.NO_VRM)

#: Weaknesses that matter however short the outage is.
_AVOIDABLE = (Sort.TOGETHER, Sort.QUEUE, Sort.NO_ROOM, Sort.STANDBY, Sort.ALONE, Sort.MANAGEMENT)


@dataclass(frozen=True, slots=True)
class _Explained:
    finding: Finding
    reason: Reason

    @property
    def failures(self) -> int:
        return len(self.finding.result.case.failures)

    @property
    def remedy(self) -> tuple[Sort, str, str, int]:
        """Key that findings of one weak spot have in common."""
        return self.reason.sort, self.reason.about, self.reason.place, self.failures

    @property
    def weakness(self) -> tuple[str, Sort, str]:
        """Key that pairs share with a single failure that shows the same."""
        return self.finding.service, self.reason.sort, self.reason.about


def weak_spots(
    survey: Survey, interrupted: Callable[[], bool] = never_interrupted
) -> list[Finding]:
    """Return the findings of each weak spot, which have one case, made as small as possible.

    The worst of each sort comes first, then the second worst, and so on.
    """
    reasons = _reasons(survey)
    explained = [
        _Explained(each, reasons.of(each.result, each.service)) for each in survey.findings
    ]
    matter = [each for each in explained if _matters(survey, each)]
    shown = {each.weakness for each in matter if each.failures == 1}
    alike: dict[tuple[Sort, str, str, int], list[_Explained]] = {}
    for each in matter:
        if each.failures == 1 or each.weakness not in shown:
            alike.setdefault(each.remedy, []).append(each)
    spots: dict[tuple[Sort, str, str, int], list[_Explained]] = {}
    groups = list(alike.values())
    for group, example in zip(groups, _examples(survey, groups), strict=True):
        smallest = _findings_of(survey, group, example, interrupted)
        spot = [_Explained(each, reasons.of(each.result, each.service)) for each in smallest]
        spot = [each for each in spot if _matters(survey, each)]  # a smaller failure may cost less
        if spot:
            spots.setdefault(spot[0].remedy, spot)  # or be known already
    ordered = _in_order(spots.values(), _costs(survey))
    return [each.finding for spot in ordered for each in spot]


def close_calls(survey: Survey) -> list[Case]:
    """Return the packed pairs that other phases of heartbeats could add to the weak spots, or take
    from them.
    """
    reasons = _reasons(survey)

    def matter(findings: Iterable[Finding]) -> list[_Explained]:
        explained = (_Explained(each, reasons.of(each.result, each.service)) for each in findings)
        return [each for each in explained if _matters(survey, each)]

    singles = (each for each in survey.findings if len(each.result.case.failures) == 1)
    shown = {each.weakness for each in matter(singles)}
    close = matter(survey.near_threshold)
    return [each.finding.result.case for each in close if each.weakness not in shown]


def explain(survey: Survey, finding: Finding) -> str:
    """Return why the service is down, from what its VMs stood on and what became of them."""
    return _reasons(survey).of(finding.result, finding.service).text


def cause_text(case: Case) -> str:
    """Return the text that ``case`` has among the causes of yearly downtime."""
    return ", then ".join(str(failure) for _, failure in case.failures)


def _reasons(survey: Survey) -> Reasons:
    return Reasons(survey.run.datacenter, survey.impact, survey.run.placement)


def _matters(survey: Survey, each: _Explained) -> bool:
    result, harm = each.finding.result, each.finding.harm
    if harm.stuck or result.loses_data(each.finding.service) or result.problem:
        return True
    if each.reason.sort in _AVOIDABLE:
        return True
    service = survey.impact.dependencies.by_name[each.finding.service]
    return harm.lost_s > MOST_AT_ONCE * (1.0 - service.objective) * YEAR_S


def _examples(survey: Survey, groups: Sequence[list[_Explained]]) -> list[Case]:
    """Return the case that shows each of ``groups``: its smallest, of known parts if possible.

    But the headline of a quick survey names its worst failure. If that would show no group, it
    shows the one in which it breaks most services.
    """
    assumed = assumed_failures(survey)
    candidates = [_of_known_parts(group, assumed) or group for group in groups]
    examples = [_smallest(survey, group) for group in candidates]
    if not (survey.is_quick and groups):
        return examples
    worst = ranked_singles(survey)[0].case
    broken = [sum(each.finding.result.case == worst for each in group) for group in candidates]
    if any(broken) and worst not in examples:
        examples[broken.index(max(broken))] = worst
    return examples


def _of_known_parts(group: list[_Explained], assumed: Collection[Failure]) -> list[_Explained]:
    """Return the findings of ``group`` without an assumed part. A full datastore is in one group
    with its array only because of the array's remedy, so it is no evidence of its own.
    """

    def is_known(case: Case) -> bool:
        parts = (failure for _, failure in case.failures)
        return not any(each in assumed or each.part.role == "datastore" for each in parts)

    return [each for each in group if is_known(each.finding.result.case)]


def _smallest(survey: Survey, group: list[_Explained]) -> Case:
    """Return the smallest case in ``group``, whose findings have one remedy."""
    services = Counter(each.finding.result.case for each in group)

    def size(each: _Explained) -> tuple[float, ...]:
        result = each.finding.result
        hosts = [len(survey.impact.hosts_of(failure)) for _, failure in result.case.failures]
        stuck = bool(each.finding.harm.stuck)
        return max(sum(hosts), len(hosts)), -stuck, -services[result.case], each.finding.rank

    return min(group, key=size).finding.result.case


def _findings_of(
    survey: Survey, group: list[_Explained], case: Case, interrupted: Callable[[], bool]
) -> list[Finding]:
    """Return the findings of ``case``, or of a smaller pair, which stand for all of ``group``."""
    equal: dict[frozenset[Part], int] = {}
    for finding in (each.finding for each in group):
        parts = frozenset(failure.part for _, failure in finding.result.case.failures)
        equal[parts] = max(finding.equal, equal.get(parts, 0))
    ours = [each.finding for each in group if each.finding.result.case == case]
    smaller = _smaller(survey, ours[0], interrupted).result
    if smaller is not ours[0].result:
        ours = [each for each in ours if _remains(each, smaller)]
    return [replace(each, result=smaller, like_it=sum(equal.values()) - 1) for each in ours]


def _remains(finding: Finding, result: TrialResult) -> bool:
    """Return whether most of the harm is also in ``result``."""
    harm = result.harms.get(finding.service)
    if harm is not None and finding.harm.loses_data:
        return harm.loses_data
    return harm is not None and harm.lost_s >= ENOUGH * finding.harm.lost_s


def _smaller(survey: Survey, finding: Finding, interrupted: Callable[[], bool]) -> Finding:
    """Return a pair with the same harm that has a single host in place of a rack."""
    case = finding.result.case
    failures = case.failures
    for number, (at_s, failure) in enumerate(failures if len(failures) > 1 else ()):
        if failure.part.role != "rack":
            continue
        hosts = {Part("host", host) for host in survey.impact.hosts_of(failure)}
        ones = [each for each in survey.failures if each.deadly and each.part in hosts]
        cases = [
            Case((*failures[:number], (at_s, one), *failures[number + 1 :]), case.restart_s)
            for one in ones
        ]
        for result in survey.run.run(cases, interrupted):
            if _remains(finding, result):
                return _smaller(survey, replace(finding, result=result), interrupted)
    return finding


def _costs(survey: Survey) -> Mapping[str, float]:
    """Return what failures cost all services in a year, in seconds."""
    found: dict[str, float] = {}
    for cause in causes_of(survey.run.datacenter, survey.measured):
        found[cause.text] = found.get(cause.text, 0.0) + cause.seconds
    return found


def _in_order(
    spots: Iterable[list[_Explained]], costs: Mapping[str, float]
) -> list[list[_Explained]]:
    """Return ``spots`` with the worst of each sort first, then the second worst, and so on.

    Single failures come before pairs, and weaknesses of nearly every datacenter last.
    """

    def harm(spot: list[_Explained]) -> tuple[float, ...]:
        case = spot[0].finding.result.case
        worst = sum(each.finding.more_s for each in spot)
        usual = spot[0].reason.sort in _USUAL
        return usual, len(case.failures), -costs.get(cause_text(case), 0.0), -worst

    rounds, seen = [], Counter[tuple[Sort, int]]()
    for spot in sorted(spots, key=harm):
        kind = spot[0].reason.sort, spot[0].failures
        rounds.append((seen[kind], spot))
        seen[kind] += 1
    return [spot for _, spot in sorted(rounds, key=lambda each: each[0])]
