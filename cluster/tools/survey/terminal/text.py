"""Result of a survey for a terminal."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import groupby

from cluster.system import shell
from cluster.tools.survey.analysis.services import Basis
from cluster.tools.survey.result import (
    ServiceYear,
    SingleFailure,
    SurveyResult,
    Verdict,
    WeakSpot,
    YearlyCause,
)
from cluster.tools.survey.terminal.clusters import (
    ClusterFailures,
    by_cluster,
    harmless_hosts,
    ungrouped,
    untried_hosts,
)
from cluster.tools.survey.terminal.entries import Entry, entries_of, shown_spots
from cluster.tools.survey.terminal.failure_words import (
    by_harm_to_vms,
    effect_of,
    failure_headline,
    with_equals,
)
from cluster.tools.survey.terminal.spot_words import other_vms, outages, reasons
from cluster.tools.survey.terminal.words import (
    could_add,
    downtime,
    extent,
    heading,
    in_brief,
    lost_data,
    main_causes,
    often,
    overfilled_hosts,
    percent,
    share,
    span,
    untried,
)
from fusion.base.names import format_names
from fusion.chaos.experiment.formatting import format_count

#: Limits of what is shown; the document has everything.
MOST_SERVICES, MOST_CAUSES, MOST_SPOTS, MOST_NAMES, MOST_REASONS = 8, 4, 20, 5, 5

#: Number of services that are shown where each VM is one.
MOST_VMS = 3

#: Number of single failures that are shown after the services of a file.
MOST_FAILURES = 5

#: Number of clusters whose harmless host failures are shown, for each kind of failure.
MOST_CLUSTERS = 40

#: Number of further weak spots that an entry shows, and of the services of each.
MOST_OTHERS = 3

#: A line of text after a label, which the next lines of it leave free.
Line = tuple[str, str]

_CAUSE_WIDTH = 38


def lines(result: SurveyResult, folder: str) -> Iterator[Line]:
    """Yield the result: services and weak spots, the worst first. ``folder`` has its files."""
    yield from _body(result, folder)
    yield "", " ".join(extent(result))
    if folder and result.weak_spots:
        # As a label, it stays on one line, so that it can be copied.
        yield f"repeat: {shell.join(['fusion', 'chaos', 'run', f'{folder}/finding-1.yaml'])}", ""


def early_lines(result: SurveyResult, title: str = "") -> Iterator[Line]:
    """Yield the result of all single failures, while the survey of the design ``title`` goes on."""
    singles = format_count(result.failures, "single failure")
    how = ", not confirmed by exact runs" if result.quick_runs else ""
    yield "", f"Early result{title and f' for {title}'}: all {singles}{how}"
    yield "", ""
    yield from _body(replace(result, assumptions=()), "")
    closing = (
        f"Single failures only so far{how}. Pairs are next: they {could_add(result)}. The final "
        "result lists the assumptions; press Ctrl-C to get it now, based on what has been tested."
    )
    yield "", closing
    yield "", ""


def _body(result: SurveyResult, folder: str) -> Iterator[Line]:
    of_vms = result.services_from is Basis.VMS
    if result.singles and result.leads_with_failures:
        yield from _by_failure(result, MOST_SPOTS)
    most = MOST_VMS if of_vms else MOST_SERVICES
    for service in result.services[:most]:
        yield from _service(service)
        yield "", ""
    if others := result.services[most:]:
        count = format_count(len(others), "other VM" if of_vms else "other service")
        yield "", f"and {count}: {_tally(others)}"
        yield "", ""
    if result.singles and not result.leads_with_failures:
        yield from _by_failure(result, MOST_FAILURES)
    if entries := entries_of(shown_spots(result)):
        yield "", "Weak spots"
        for entry in entries[:MOST_SPOTS]:
            yield from _entry(entry, result.services_from)
        if (more := len(entries) - MOST_SPOTS) > 0:
            yield "     ", f"and {more} more{f' in {folder}' if folder else '; --report lists all'}"
        yield "", ""
    if overfilled := overfilled_hosts(result):
        yield "", "Overfilled hosts, where VMs may slow down"
        yield from (("  ", sentence) for sentence in overfilled[:MOST_SPOTS])
        if len(overfilled) > MOST_SPOTS:
            yield "  ", f"and {len(overfilled) - MOST_SPOTS} more; --report lists all"
        yield "", ""
    if result.assumptions:
        yield "", "Assumptions"
        yield from (("  - ", sentence) for sentence in result.assumptions)
        yield "", ""


def _by_failure(result: SurveyResult, most: int) -> Iterator[Line]:
    """Yield what becomes of the VMs in each failure, the most harmful first."""
    groups = by_cluster(result)
    harmful = by_harm_to_vms(ungrouped(result, groups))
    shown = _worst_of_each_kind(harmful, most)
    yield "", failure_headline(result)
    for single in shown:
        yield "  - ", f"{with_equals(single)}: {effect_of(single, result.services_from)}"
    if len(harmful) > len(shown):
        yield "  ", f"and {len(harmful) - len(shown)} more with an effect; --report lists all"
    yield "", ""
    with_harmless = (group for group in groups if group.harmless)
    for event, clusters in groupby(with_harmless, key=lambda group: group.event):
        yield "", f"A host {event} and all VMs recover"
        yield from _clusters(list(clusters), result.services_from)
        yield "", ""


def _clusters(groups: Sequence[ClusterFailures], basis: Basis) -> Iterator[Line]:
    for group in groups[:MOST_CLUSTERS]:
        clauses = filter(None, (harmless_hosts(group, basis), untried_hosts(group)))
        yield "  - ", f"{group.cluster}: {'; '.join(clauses)}"
    if (more := len(groups) - MOST_CLUSTERS) > 0:
        yield "  ", f"and {format_count(more, 'more cluster')}; --report lists all"


def _worst_of_each_kind(singles: Sequence[SingleFailure], most: int) -> list[SingleFailure]:
    """Return up to ``most`` failures, in their order: the worst of each kind, then the second
    worst, so that the isolation of many hosts does not hide their deaths.
    """
    seen, ranks = Counter[tuple[str, ...]](), []
    for place, single in enumerate(singles):
        role, *words = single.failure.split()
        kind = role, *words[1:]  # without the name of the part
        ranks.append((seen[kind], place))
        seen[kind] += 1
    chosen = sorted(place for _, place in sorted(ranks)[:most])
    return [singles[place] for place in chosen]


def _tally(services: Sequence[ServiceYear]) -> str:
    counts = Counter(service.verdict for service in services)
    words = ", ".join(f"{each} for {counts[each]}" for each in Verdict if counts[each])
    return f"objective {words}"


def _service(service: ServiceYear) -> Iterator[Line]:
    unknown = service.verdict is Verdict.UNKNOWN
    how = "so far" if unknown else "at most" if service.at_least else "expected"
    words = f"{share(service.expected_s)} {how}"
    between = f"{span(service.low_s)} to {span(service.high_s)}"
    yield (
        "",
        f"{service.name}: {words}, {downtime(service)} a year ({between})",
    )
    if service.at_least:
        yield "  ", f"could be much higher: {service.at_least}"
    if more := untried(service):
        yield "  ", more
    why = ", because not every failure was tested" if unknown else ""
    yield "  ", f"objective {percent(service.objective)}: {service.verdict}{why}"
    for cause in main_causes(service, MOST_CAUSES):
        yield from _cause(cause, service.expected_s)


def _cause(cause: YearlyCause, of_s: float) -> Iterator[Line]:
    label = f"{100.0 * cause.seconds / of_s:4.0f} %  "
    rate = f"{often(cause.a_year)}, {span(cause.seconds / cause.a_year)} each"
    if len(cause.failure) <= _CAUSE_WIDTH:
        yield f"{label}{cause.failure:{_CAUSE_WIDTH}}  ", rate
    else:
        yield label, cause.failure
        yield " " * len(label), rate


def _entry(entry: Entry, basis: Basis) -> Iterator[Line]:
    yield entry.line(heading(entry.first))
    yield from _spot(entry.first)
    if vms := other_vms(entry.first, basis):
        yield "       ", vms
    for remedy in entry.remedies:
        yield "       ", f"may help (not tested): {remedy}"
    yield from other_lines(entry)


def other_lines(entry: Entry) -> Iterator[Line]:
    """Yield the further weak spots that have the remedy of ``entry``."""
    if entry.others:
        yield "       ", "with the same remedy:"
    for spot in entry.others[:MOST_OTHERS]:
        yield "       - ", f"no. {spot.finding}, {in_brief(spot, MOST_OTHERS)}"
    if rest := entry.others[MOST_OTHERS:]:
        names = list(dict.fromkeys(each.name for spot in rest for each in spot.services))
        yield "       - ", f"{len(rest):,} more, for {format_names(names, MOST_NAMES)}"


def _spot(spot: WeakSpot) -> Iterator[Line]:
    if lost := lost_data(spot):
        yield "       ", lost
    for clause in (*outages(spot, MOST_NAMES), *reasons(spot, MOST_REASONS)):
        yield "       ", clause
