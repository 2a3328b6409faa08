"""Words for times, frequencies and shares in results of surveys."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence

from cluster.tools.survey.costs.rates import YEAR_S
from cluster.tools.survey.result import (
    Effect,
    Loss,
    ServiceYear,
    SingleFailure,
    SurveyResult,
    Verdict,
    WeakSpot,
    YearlyCause,
)
from fusion.base.names import format_names
from fusion.chaos.experiment.formatting import format_count
from fusion.health.accounts.words import format_span
from fusion.policy.availability.overfilled_hosts import overfilling

UNTIL_REPAIR = "until repaired"

#: Causes with a smaller share of the downtime are only in the tables.
LEAST_SHARE = 0.005

#: Seconds of each unit, its sign, and the shortest time for which it is used.
_UNITS = ((86_400.0, "d", 129_600.0), (3_600.0, "h", 5_400.0), (60.0, "min", 60.0), (1.0, "s", 1.0))


def span(seconds: float) -> str:
    """Return a duration in words, with two figures."""
    for size, unit, least_s in _UNITS:
        if seconds >= least_s:
            number = seconds / size
            return f"{number:.0f} {unit}" if number >= 9.95 else f"{number:.1f} {unit}"
    return f"{seconds:.1f} s" if seconds >= 0.05 else "0 s"


def often(a_year: float) -> str:
    """Return a frequency in words."""
    if a_year >= 1.5:
        return f"{a_year:.0f} times a year"
    years = 1.0 / a_year
    return "once a year" if years < 1.5 else f"every {float(f'{years:.2g}'):,.0f} years"


def share(seconds: float) -> str:
    """Return the share of a year without ``seconds``, with two figures of what is missing."""
    lost = 100.0 * seconds / YEAR_S
    if not lost:
        return "100 %"
    digits = max(2, 1 - math.floor(math.log10(lost)))
    return f"{100.0 - lost:.{digits}f} %"


def percent(objective: float) -> str:
    """Return an objective as it is written in files."""
    return f"{100.0 * objective:.10g} %"


def lasting(effect: Loss) -> str:
    if effect.data_lost and effect.after_repair:
        return "permanently"
    if effect.rebuilt_s is not None:
        return f"{UNTIL_REPAIR}, or rebuilt after {span(effect.rebuilt_s)}"
    if effect.after_repair:
        return "until an operator intervenes"
    return UNTIL_REPAIR if effect.until_repair else f"for {span(effect.lost_s)}"


def downtime(service: ServiceYear) -> str:
    """Return the expected downtime of a year, marked if it is a lower bound."""
    return f"{'at least ' if service.at_least else ''}{span(service.expected_s)}"


def main_causes(service: ServiceYear, most: int) -> list[YearlyCause]:
    """Return the ``most`` largest causes, and the others as one, so that the shares add up."""
    least_s = LEAST_SHARE * service.expected_s
    found = [cause for cause in service.causes[:most] if cause.seconds >= least_s]
    others = service.causes[len(found) :]
    if others and (seconds := sum(cause.seconds for cause in others)) >= least_s:
        text = format_count(len(others), "other cause") if len(others) > 1 else others[0].failure
        found.append(YearlyCause(text, sum(cause.a_year for cause in others), seconds, ()))
    return found


def at_most(seconds: float) -> str:
    """Return an upper bound like ``span``, but rounded up."""
    size = next((size for size, _, least_s in _UNITS if seconds >= least_s), 1.0)
    step_s = size if seconds >= 9.9 * size else size / 10
    return span(math.ceil(seconds / step_s) * step_s)


def untried(service: ServiceYear) -> str:
    """Return what untried pairs could add to the year of ``service``; empty if nothing."""
    most_s = service.untried_pairs_s
    return f"untested pairs could add at most {at_most(most_s)} a year" if most_s else ""


def by_duration(spot: WeakSpot) -> dict[str, list[Effect]]:
    """Return the effects of ``spot`` by the words for how long they last."""
    found: dict[str, list[Effect]] = {}
    for effect in spot.services:
        found.setdefault(lasting(effect), []).append(effect)
    return found


def heading(spot: WeakSpot) -> str:
    return with_remarks(spot.failure, remarks(spot))


def in_brief(spot: WeakSpot, most_names: int) -> str:
    """Return ``spot`` as one clause, without its reasons."""
    names = format_names([each.name for each in spot.services], most_names)
    longest = max(spot.services, key=lambda it: (it.after_repair, it.until_repair, it.lost_s))
    how = f"{', at worst' * (len(by_duration(spot)) > 1)} {lasting(longest)}"
    return "; ".join(filter(None, (f"{heading(spot)}: {names} down{how}", lost_data(spot))))


def lost_data(spot: WeakSpot) -> str:
    """Return a clause on the acknowledged writes that are lost; empty if none are."""
    if spot.lost_writes_s:
        return lost_writes(spot.lost_writes_s)
    entries = format_count(int(spot.lost_entries), "acknowledged entry")
    return f"{entries} lost" if spot.lost_entries else ""


def lost_writes(period_s: float) -> str:
    return f"up to {format_span(period_s)} of writes are lost"


def overfilled_hosts(result: SurveyResult) -> list[str]:
    """Return a sentence for each set of hosts that single failures overfill."""
    failures: dict[tuple[str, ...], list[SingleFailure]] = {}
    for single in result.singles:
        if single.overfilled:
            failures.setdefault(single.overfilled, []).append(single)
    found = []
    for hosts, singles in failures.items():
        others = sum(single.equal for single in singles) - 1
        more = f" ({others} more like it)" if others else ""
        smallest = min(singles, key=lambda single: len(single.effects))
        found.append(f"{smallest.failure}{more}: {overfilling(hosts)}")
    return found


def headline(services: Sequence[ServiceYear]) -> str:
    """Return the most important result: the objectives that are missed."""
    for verdict, one, several in (
        (Verdict.MISSED, "will miss its objective", "will miss their objectives"),
        (Verdict.UNCERTAIN, "may miss its objective", "may miss their objectives"),
    ):
        names = [service.name for service in services if service.verdict is verdict]
        if len(names) == 1:
            return f"{names[0]} {one}"
        if names:
            of = f"{len(names)} of {len(services)} services"
            return f"{' and '.join(names) if len(names) == 2 else of} {several}"
    if any(service.verdict is Verdict.UNKNOWN for service in services):
        return "Not every failure was tested"
    return "All services meet their objectives"


def summary(result: SurveyResult) -> str:
    """Return a sentence with the downtime of the worst service, and its largest cause."""
    worst = result.services[0]
    if not worst.causes:
        return f"None of the tested failures causes downtime for {worst.name}."
    cause = worst.causes[0]
    return (
        f"{worst.name} is down for {downtime(worst)} in an average year. The main cause "
        f"({100.0 * cause.seconds / worst.expected_s:.0f} % of that): {cause.failure}."
    )


def extent(result: SurveyResult) -> list[str]:
    """Return sentences about everything that was tried, and what was not."""
    if result.without_room:
        return [f"Not simulated: {'; '.join(result.without_room)}."]
    if not result.runs:
        return [f"None of {format_count(result.failures, 'failure')} was tested."]
    left = result.different - len(result.singles)
    tried = sum(single.equal for single in result.singles)
    pairs = f" and {format_count(result.pairs_tried, 'pair')}" if result.pairs_tried else ""
    found = [
        f"Tested {'' if left else 'all '}{format_count(tried, 'single failure')}{pairs} in "
        f"{format_count(result.runs, 'simulated run')}; equivalent parts are tested once."
    ]
    if result.deaths_only:
        found = [_deaths_tried(result, tried)]
    if left and result.deaths_only:
        found.append(
            f"{format_count(result.failures - tried, 'other')} could not be tested in time."
        )
    elif left:
        others = format_count(result.failures - tried, "failure")
        found.append(f"{others} and all pairs were not tested, so their downtime is missing.")
    elif not result.complete:
        failed = [f"{it.failure} ({it.problem})" for it in result.singles if it.problem]
        found.append(f"Some runs failed, so their downtime is missing: {format_names(failed, 3)}.")
    elif not (result.has_all_pairs or result.deaths_only):
        left = result.pairs - result.pairs_tried
        which = format_count(left, "pair") if result.pairs_planned else "Pairs"
        verb, who = ("was", "it") if left == 1 else ("were", "they")
        found.append(f"{which} {verb} not tested: {who} {could_add(result)}.")
    if untried := result.untried_racks_and_arrays:
        found.append(f"That includes {format_names(untried, 3)}, which could be worse.")
    if lost := result.runs_with_lost_data:
        found.append(f"Acknowledged data was lost in {format_count(lost, 'run')}.")
    else:
        found.append("No run lost acknowledged data.")
    return [*found, *_shortcuts(result)]


def _deaths_tried(result: SurveyResult, tried: int) -> str:
    how_many = f"all {tried:,}" if tried == result.failures else f"{tried:,}"
    return (
        f"Tested {how_many} host, rack, switch and array failures in "
        f"{format_count(result.runs, 'simulated run')}; equivalent parts are tested once."
    )


def could_add(result: SurveyResult) -> str:
    """Return what the untried pairs of a survey with all single failures could do."""
    bounds_s = [it.untried_pairs_s for it in result.services if it.untried_pairs_s is not None]
    if not bounds_s:
        return "could destroy volumes along with a host's disks, and so add any amount of downtime"
    if not any(bounds_s):
        return "wouldn't add to the yearly downtime, but could reveal more weak spots"
    return f"could add at most {at_most(max(bounds_s))} a year to any service"


def _shortcuts(result: SurveyResult) -> Iterator[str]:
    """Yield sentences about the runs that took shortcuts, and what exact runs have confirmed."""
    if result.refuted_runs:
        runs = format_count(result.refuted_runs, "run")
        yield (
            f"{runs} with shortcuts gave a different result when repeated exactly, so shortcuts "
            "were disabled."
        )
    if result.quick_runs:
        yield (
            f"To save time, {format_count(result.quick_runs, 'run')} skipped requests to "
            "unaffected VMs."
        )
    if len(result.cells) > 1:
        yield "Each run simulated only the clusters that its failure can affect."
    if why := result.why_extrapolated:
        yield f"The time until rebuilds and disk timeouts was extrapolated because {why}."
    if result.unfinished:
        yield f"These trials were cut short and may be wrong: {format_names(result.unfinished, 3)}."
    if result.inconclusive:
        yield f"These trials are inconclusive: {format_names(result.inconclusive, 3)}."
    spots, confirmed = len(result.weak_spots), sum(each.confirmed for each in result.weak_spots)
    if result.failed_repetitions:
        failed = format_names(result.failed_repetitions, 3)
        yield (
            "Some exact reruns failed, so these results from runs with shortcuts are unconfirmed: "
            f"{failed}."
        )
    elif confirmed < spots and result.deaths_only:
        yield "The weak spots weren't confirmed by exact runs; use --exact to send all requests."
    elif confirmed < spots:
        yield f"Exact runs confirmed {confirmed} of {spots} weak spots within the time limit."
    elif spots and (result.quick_runs or result.refuted_runs):
        yield "Each weak spot was confirmed by an exact run."


def remarks(spot: WeakSpot) -> list[str]:
    """Return what is said after the failure of ``spot``."""
    said = remarks_on_parts(spot.more_like_it, spot.assumed)
    return said if spot.confirmed else [*said, "not confirmed"]


def remarks_on_parts(more_like_it: int, assumed: Sequence[str]) -> list[str]:
    """Return ``2 more like it`` and ``assumed rack``, as far as they apply to a failure."""
    more = [f"{more_like_it:,} more like it"] if more_like_it else []
    return [*more, f"assumed {' and '.join(assumed)}"] if assumed else more


def with_remarks(failure: str, said: Sequence[str]) -> str:
    return f"{failure} ({'; '.join(said)})" if said else failure
