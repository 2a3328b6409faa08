"""Division of all tests into three suites, by their recorded times.

``short`` is ``make test``, ``long`` is ``make test-long``, and ``nightly`` is ``make
test-nightly``. Every test is in exactly one of them.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

SHORT, LONG, NIGHTLY = SUITES = ("short", "long", "nightly")

#: Recorded seconds of the short tests that are not live. Two cores have 480 s in four minutes;
#: collection and the two live files need the rest.
BUDGET_S = 280.0

#: Live tests of the short suite: one launch, and one file in the browser.
SHORT_LIVE_FILES = ("tests/live/test_packed.py", "tests/browser/test_live.py")

#: A test that takes less is too cheap to be recorded by case, or to wait for the night.
CHEAP_S = 0.05

#: A case that takes this long waits for the night, unless it is the cheapest of its test.
DEAR_S = 25.0


@dataclass(frozen=True, slots=True)
class Case:
    """One test with one set of parameters. ``seconds`` is None where no time is recorded."""

    name: str
    seconds: float | None
    live: bool = False
    planted: bool = False
    seed: int | None = None
    #: The test with all its parameters but the seed.
    series: str = ""
    #: Whether it waits for the night, whatever its time.
    nightly: bool = False

    @property
    def file(self) -> str:
        return self.name.partition("::")[0]


class OverBudget(Exception):
    """The tests that the short suite has to keep take more than its budget."""


def divide(cases: Sequence[Case], budget_s: float = BUDGET_S) -> dict[str, str]:
    """Return the suite of each case, by its name."""
    suites = {case.name: LONG for case in cases}
    suites |= {case.name: NIGHTLY for case in _further_seeds(cases)}
    suites |= {case.name: NIGHTLY for case in _further_dear_cases(cases, suites)}
    suites |= {case.name: SHORT for case in cases if case.file in SHORT_LIVE_FILES}
    suites |= {case.name: SHORT for case in cases if case.seconds is None}
    suites |= {case.name: NIGHTLY for case in cases if case.nightly}

    candidates = [case for case in cases if suites[case.name] == LONG and not case.live]
    candidates.sort(key=lambda case: (case.seconds, case.name))
    kept = {case.name: case.seconds for case in _indispensable(candidates)}
    left_s = budget_s - sum(kept.values())
    if left_s < 0:
        raise OverBudget(
            f"planted bugs and the cheapest test of each folder take {budget_s - left_s:.0f} s; "
            f"the budget of the short suite is {budget_s:.0f} s"
        )
    for case in candidates:
        if case.name not in kept and case.seconds <= left_s:
            kept[case.name] = case.seconds
            left_s -= case.seconds
    return suites | dict.fromkeys(kept, SHORT)


def _further_seeds(cases: Sequence[Case]) -> Iterator[Case]:
    """Yield the cases that repeat another one with the next seed.

    A seed that follows no other was chosen because it once found a defect, so it is no repetition.
    """
    seeds = defaultdict(set)
    for case in cases:
        seeds[case.series].add(case.seed)
    for case in cases:
        repeats = case.seed is not None and case.seed - 1 in seeds[case.series]
        if repeats and not case.planted and (case.seconds or 0) >= CHEAP_S:
            yield case


def _further_dear_cases(cases: Sequence[Case], suites: dict[str, str]) -> list[Case]:
    """Return the dear cases of tests that keep a cheaper case."""
    by_test = defaultdict(list)
    for case in cases:
        if suites[case.name] == LONG and not (case.live or case.planted or case.seconds is None):
            by_test[case.name.partition("[")[0]].append(case)
    further = (
        sorted(found, key=lambda it: (it.seconds, it.name))[1:] for found in by_test.values()
    )
    return [case for found in further for case in found if case.seconds >= DEAR_S]


def _indispensable(cheapest_first: Sequence[Case]) -> Iterator[Case]:
    """Yield all planted bugs, and the cheapest test of each folder, which is a capability."""
    folders = set()
    for case in cheapest_first:
        folder = case.file.rpartition("/")[0]
        if case.planted or folder not in folders:
            yield case
        folders.add(folder)
