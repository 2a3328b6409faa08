"""The user's rules that a replay can't test: their silence says nothing about the run."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass

from cluster.telemetry.observe.promql_text import Selector, absence_selectors, selectors
from cluster.tools.observe.rule_plan import Step
from cluster.tools.observe.rules import Labels, Rule


@dataclass(frozen=True, slots=True)
class UntestedRule:
    """A rule that was skipped, or that reads ``missing_metrics`` or another untested rule."""

    rule: str
    file: str
    reason: str
    missing_metrics: Sequence[str]


def untested_rules(
    steps: Sequence[Step],
    served: Collection[tuple[str, str]],
    fired: Collection[tuple[str, str | None]] = (),
) -> list[UntestedRule]:
    """Return the untested rules of ordered ``steps``. Metrics are ``served`` by name and job.

    An alert that has ``fired``, by name and file, was tested unless a lack of series can fire it.
    """
    rules = [rule for step in steps for rule in step]
    known: list[Labels] = [{"__name__": name, "job": job} for name, job in served]
    known += ({"__name__": it["__name__"]} for rule in rules for it in rule.written_series)
    untested: list[Rule] = []
    found = []
    for rule in (each for each in rules if each.file):
        read = list(selectors(rule.expression))
        has_fired = (rule.name, rule.file) in fired
        if has_fired and any(_reads(each, known) for each in read):
            read = list(absence_selectors(rule.expression))
        missing = [*dict.fromkeys(_missing(read, known))]
        needed = (it.name for it in untested if any(_reads(its, it.written_series) for its in read))
        if rule.obstacle:
            reason = f"it was skipped because {rule.obstacle}"
        elif missing:
            reason = f"this datacenter doesn't serve {', '.join(missing)}"
            reason += ", which may be the only reason that it fired" if has_fired else ""
        elif other := next(needed, ""):
            reason = f"it depends on {other}, which couldn't be tested either"
        else:
            continue
        untested.append(rule)
        found.append(UntestedRule(rule.name, rule.file, reason, missing))
    return found


def _missing(read: Sequence[Selector], known: Sequence[Labels]) -> Iterator[str]:
    return (each.described("job") for each in read if not _reads(each, known))


def _reads(selector: Selector, series: Sequence[Labels]) -> bool:
    return any(map(selector.may_select, series))
