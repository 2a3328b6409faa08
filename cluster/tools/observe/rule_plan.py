"""Order in which a replay evaluates the user's rules, and the refusal of those that it cannot.

Prometheus evaluates all rules at one instant, and then at the next. A replay evaluates one rule
over the whole run, and then the next. So a rule has to follow all rules whose results it reads,
and rules that may write the same series form one *step*, since a series can be written only once.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from dataclasses import replace
from graphlib import CycleError, TopologicalSorter

from cluster.telemetry.observe import promql_text
from cluster.telemetry.observe.own_rules import RuleFile
from cluster.tools.observe.grid import ScrapeGrid
from cluster.tools.observe.rules import Labels, Rule, rules_of
from fusion.errors import InvalidInput
from fusion.units import format_duration

Step = list[Rule]

#: Prometheus answers queries of up to 11,000 instants.
MOST_EVALUATIONS = 10_000

_GROUP_KEYS = {"name", "rules", "interval", "limit", "labels"}


def own_steps(files: Sequence[RuleFile], datacenter: str, grid: ScrapeGrid) -> list[Step]:
    """Return the rules of ``files`` in order. Raises ``InvalidInput`` if a replay can't run one."""
    steps: dict[Hashable, Step] = {}
    for file in files:
        _check_groups(file)
        for rule in rules_of(file.groups, str(file.path)):
            if obstacle := next(_obstacles(rule, grid), None):
                raise _refusal(rule, obstacle)
            labelled = replace(rule, default_labels={"datacenter": datacenter})
            steps.setdefault(_step_key(rule), []).append(labelled)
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


def _check_groups(file: RuleFile) -> None:
    for group in file.groups:
        if unknown := sorted(group.keys() - _GROUP_KEYS):
            raise InvalidInput(
                f"--rules {file.path}: a replay doesn't support '{unknown[0]}' in group "
                f"{group['name']}; remove it, or use the file with 'fusion up --rules'"
            )


def _obstacles(rule: Rule, grid: ScrapeGrid) -> Iterator[str]:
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


def _in_order(steps: Sequence[Step]) -> list[Step]:
    written = [[labels for rule in step for labels in _written_by(rule)] for step in steps]
    sorter: TopologicalSorter[int] = TopologicalSorter()
    for number, step in enumerate(steps):
        selectors = {each for rule in step for each in promql_text.selectors(rule.expression)}
        read_steps = (
            other
            for other, series in enumerate(written)
            if any(selector.may_select(labels) for selector in selectors for labels in series)
        )
        sorter.add(number, *read_steps)
    try:
        return [steps[number] for number in sorter.static_order()]
    except CycleError as error:
        rule, *between, _ = (steps[number][0] for number in error.args[1])
        way = f" through {', '.join(each.name for each in between)}" if between else ""
        example = f', as in ALERTS{{alertname!="{rule.name}"}}' if rule.is_alert else ""
        reason = f"it reads its own results{way}; exclude them from its expression{example}"
        raise _refusal(rule, reason) from None


def _written_by(rule: Rule) -> list[Labels]:
    """Return what is known about the labels of the series that ``rule`` writes."""
    if not rule.is_alert:
        return [{**rule.fixed_labels, "__name__": rule.name}]
    labels = {**rule.fixed_labels, "alertname": rule.name}
    return [{**labels, "__name__": name} for name in ("ALERTS", "ALERTS_FOR_STATE")]


def _refusal(rule: Rule, reason: str) -> InvalidInput:
    return InvalidInput(f"--rules {rule.file}: a replay cannot evaluate {rule.name}: {reason}")
