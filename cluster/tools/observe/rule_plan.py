"""Order in which a replay evaluates the user's rules, and why it has to skip some.

Prometheus evaluates all rules at one instant, and then at the next. A replay evaluates one rule
over the whole run, and then the next. So a rule has to follow all rules whose results it reads,
and rules that may write the same series form one *step*, since a series can be written only once.
"""

from __future__ import annotations

import re
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from graphlib import CycleError, TopologicalSorter

from cluster.telemetry.observe import promql_text
from cluster.telemetry.observe.own_rules import RuleFile
from cluster.tools.observe.grid import ScrapeGrid
from cluster.tools.observe.rules import Rule, rules_of
from fusion.units import format_duration

Step = list[Rule]

#: Prometheus answers queries of up to 11,000 instants.
MOST_EVALUATIONS = 10_000

_GROUP_KEYS = {"name", "rules", "interval", "limit", "labels"}

#: Metrics of real scrapes and processes. Without them, ``absent()`` would fire by mistake.
_ONLY_LIVE = re.compile(r"(scrape|process|python)_\w+")


def own_steps(files: Sequence[RuleFile], datacenter: str, grid: ScrapeGrid) -> list[Step]:
    """Return the rules of ``files`` in order. Those that a replay can't run have an obstacle."""
    steps: dict[Hashable, Step] = {}
    recorded = {it.name for file in files for it in rules_of(file.groups) if not it.is_alert}
    for file in files:
        for group in file.groups:
            for rule in rules_of([group], str(file.path)):
                obstacle = next(_obstacles(rule, group, recorded, grid), "")
                own = replace(rule, default_labels={"datacenter": datacenter}, obstacle=obstacle)
                steps.setdefault(_step_key(rule), []).append(own)
    return _in_order(list(steps.values()))


def all_steps(built_in: Sequence[Rule], own: Sequence[Step]) -> list[Step]:
    """Return the built-in rules, then the user's; alerts of one name share the user's step."""
    by_key = {_step_key(step[0]): list(step) for step in own}
    first = []
    for rule in built_in:
        has_namesake = _step_key(rule) in by_key
        may_read_namesakes = bool(own) and "ALERTS" in rule.expression
        if rule.is_alert and (has_namesake or may_read_namesakes):
            by_key.setdefault(_step_key(rule), []).append(rule)
        else:
            first.append([rule])
    return [*first, *_in_order(list(by_key.values()))]


def _step_key(rule: Rule) -> Hashable:
    return rule.name if rule.is_alert else (rule.name, frozenset(rule.labels.items()))


def _obstacles(
    rule: Rule, group_keys: Iterable[str], recorded: set[str], grid: ScrapeGrid
) -> Iterator[str]:
    for key in sorted(set(group_keys) - _GROUP_KEYS):
        yield f"a replay doesn't support its group's '{key}'; remove it, or use 'fusion up --rules'"
    names = {each.described() for each in promql_text.selectors(rule.expression)} - recorded
    if only_live := ", ".join(filter(_ONLY_LIVE.fullmatch, sorted(names))):
        yield f"only a live datacenter has {only_live}; use 'fusion up --rules'"
    for label in rule.labels_with_other_templates:
        yield (
            f"its label {label} uses a template other than {{{{ $labels.NAME }}}}; move it to an "
            "annotation"
        )
    if promql_text.reads_query_range(rule.expression):
        yield "@ start() and @ end() would refer to the start and end of the whole run; remove them"
    for window in promql_text.rate_windows(rule.expression):
        if promql_text.duration_ms(window) <= grid.interval_ms:
            yield (
                f"its window [{window}] needs two samples, and this run is scraped only every "
                f"{format_duration(grid.interval_s)}; use a longer window, or a shorter run"
            )
    length_ms = (grid.count - 1) * grid.interval_ms
    if rule.interval_ms and length_ms // rule.interval_ms >= MOST_EVALUATIONS:
        yield (
            f"its group's interval would need more than {MOST_EVALUATIONS:,} evaluations in this "
            "run; raise or remove the interval"
        )


def _in_order(given: Sequence[Step]) -> list[Step]:
    """Return the steps in order. The user's rules in a cycle get that as their obstacle."""
    steps = list(given)
    written = [[labels for rule in step for labels in rule.written_series] for step in steps]

    def read_by(step: Step) -> list[int]:
        evaluated = (rule.expression for rule in step if not rule.obstacle)
        selectors = {each for text in evaluated for each in promql_text.selectors(text)}
        return [
            other
            for other, series in enumerate(written)
            if any(selector.may_select(labels) for selector in selectors for labels in series)
        ]

    reads = dict(enumerate(map(read_by, steps)))
    while True:
        try:
            return [steps[number] for number in TopologicalSorter(reads).static_order()]
        except CycleError as error:
            cycle = error.args[1][1:]
            # A rule that reads everything is in many cycles, for which the others aren't to blame.
            cycle = [number for number in cycle if number in reads[number]][:1] or cycle
            for number in cycle:
                between = [steps[other][0].name for other in cycle if other != number]
                steps[number] = [_in_cycle(rule, between) for rule in steps[number]]
                reads[number] = [other for other in read_by(steps[number]) if other not in cycle]


def _in_cycle(rule: Rule, between: Sequence[str]) -> Rule:
    way = f" through {', '.join(between)}" if between else ""
    example = f', as in ALERTS{{alertname!="{rule.name}"}}' if rule.is_alert else ""
    reason = f"it reads its own results{way}; exclude them from its expression{example}"
    return replace(rule, obstacle=rule.obstacle or reason) if rule.file else rule
