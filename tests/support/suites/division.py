"""The two markers that come from recorded times; docs/internals/test-suites.md describes them.

``selection`` applies them. A case without a recorded time gets neither, so it runs on each change.
"""

from __future__ import annotations

import math
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field

from tests.support.suites.times import function_of

SHORT, LONG, NIGHTLY = SUITES = ("short", "long", "nightly")

#: Recorded seconds of the short suite without its launches.
SHORT_S = 80.0
#: Share of the files that it has a case of, whatever that takes. The slowest would use up all time.
FILES_SHARE = 0.92
#: A slower case waits for the night, unless it is the fastest of its function.
FURTHER_CASE_S = 0.1


@dataclass(frozen=True, slots=True)
class Case:
    """One test function without a launch, with one set of parameters."""

    name: str
    #: Recorded time without that of shared fixtures.
    seconds: float
    #: Recorded times of the fixtures that it shares with other cases, by their names.
    fixtures: Mapping[str, float] = field(default_factory=dict)

    @property
    def file(self) -> str:
        return self.name.partition("::")[0]

    @property
    def function(self) -> str:
        return function_of(self.name)

    @property
    def alone_s(self) -> float:
        return self.seconds + sum(self.fixtures.values())


def sample(cases: Sequence[Case], budget_s: float = SHORT_S) -> set[str]:
    """Return a case of all but the slowest files, and of as many further functions as fit."""
    of_files = _fastest_of_each(cases, lambda it: it.file)
    first = of_files[: math.ceil(FILES_SHARE * len(of_files))]
    chosen = {case.name for case in first}
    set_up = {name: each for case in first for name, each in case.fixtures.items()}
    left_s = budget_s - sum(case.seconds for case in first) - sum(set_up.values())
    for case in _fastest_of_each(cases, lambda it: it.function):
        cost_s = case.seconds + sum(each for it, each in case.fixtures.items() if it not in set_up)
        if case.name not in chosen and cost_s <= left_s:
            chosen.add(case.name)
            set_up |= case.fixtures
            left_s -= cost_s
    return chosen


def further(cases: Sequence[Case]) -> set[str]:
    """Return the slow cases whose functions have a faster one."""
    fastest = {case.name for case in _fastest_of_each(cases, lambda it: it.function)}
    return {case.name for case in cases if case.seconds > FURTHER_CASE_S} - fastest


def _fastest_of_each(cases: Iterable[Case], key: Callable[[Case], str]) -> list[Case]:
    """Return the fastest case for each value of ``key``, the fastest first."""
    found: dict[str, Case] = {}
    for case in sorted(cases, key=lambda it: (it.alone_s, it.name)):
        found.setdefault(key(case), case)
    return list(found.values())
