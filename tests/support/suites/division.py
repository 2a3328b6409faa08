"""The rule that gives each case its suite; docs/internals/test-suites.md describes it.

Each test function has the same allowance of time, and runs as many of its cases as fit into it.
So a table of a thousand cases cannot crowd out the only case of another function.

Times are recorded for a release. A case that was added since then is *new*, and has an estimate.
New cases have budgets of their own, so they neither displace recorded cases from a suite nor
lengthen it without limit. New cases that fit into no budget are dealt to the slices.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace

from tests.support.suites.times import function_of

SHORT, LONG, NIGHTLY = SUITES = ("short", "long", "nightly")

#: Recorded seconds of the short suite without its launches.
SHORT_S = 80.0
#: Share of them that planted bugs may take.
PLANTED_SHARE = 0.25
#: Share of the files that it has a case of, whatever that takes. The slowest would use up all time.
FILES_SHARE = 0.92
#: Launches of the short suite: one datacenter, one page in the browser, and the README on macOS.
SHORT_LAUNCHES = (
    "tests/live/test_packed.py",
    "tests/browser/test_live.py",
    "tests/systems/test_readme.py",
)
#: Recorded seconds of the cases without a launch that each long run has, beside its slice.
LONG_S = 500.0
#: Allowance of a function in the long suite.
LONG_ALLOWANCE_S = 1.0
#: Estimated seconds of the new cases without a launch, in the short suite and in each long run.
NEW_SHORT_S = 15.0
NEW_LONG_S = 60.0
#: Estimated seconds of the new cases with a launch in each long run.
NEW_LAUNCHES_S = 90.0
#: Number of long runs in which each launch and each further case has its turn.
SLICES = 24


@dataclass(frozen=True, slots=True)
class Case:
    """One test function with one set of parameters."""

    name: str
    #: Recorded time without that of shared fixtures; None for a new case.
    seconds: float | None
    #: Recorded times of the fixtures that it shares with other cases, by their names.
    fixtures: Mapping[str, float] = field(default_factory=dict)
    live: bool = False
    #: The world of its launch, if it runs in both.
    world: str = ""
    planted: bool = False
    nightly: bool = False
    #: Time that a new case is assumed to take.
    estimate_s: float = 0.0

    @property
    def file(self) -> str:
        return self.name.partition("::")[0]

    @property
    def function(self) -> str:
        return function_of(self.name)

    @property
    def launch(self) -> str:
        """The name of the live cases that run together, since they may share a datacenter."""
        return f"{self.file} ({self.world})" if self.world else self.file


@dataclass(frozen=True, slots=True)
class Division:
    """Names of the cases that each run has; all others run only at night."""

    short: frozenset[str]
    long: frozenset[str]
    #: Cases that the long suite runs in turn, one slice at a time.
    slices: tuple[frozenset[str], ...]


def divide(
    cases: Sequence[Case], short_s: float = SHORT_S, long_s: float = LONG_S, slices: int = SLICES
) -> Division:
    """Divide the cases. The places of launches depend on no others, which their run never sees."""
    by_day = [case for case in cases if not case.nightly]
    new = _names(case for case in by_day if case.seconds is None)
    timed = [_with_estimate(case) for case in by_day]
    launches = [case for case in timed if case.live]
    others = [case for case in timed if not case.live]
    recorded, new_cases = _recorded_and_new(others, new)

    short = _short_cases(recorded, short_s)
    short += _fitting([], _by_allowance(new_cases), NEW_SHORT_S)
    short += [case for case in launches if case.file in SHORT_LAUNCHES]

    _, new_launches = _recorded_and_new(_without(launches, short), new)
    long = _long_cases(recorded, short, long_s)
    long += _fitting([], _by_allowance(_without(new_cases, short)), NEW_LONG_S)
    long += _fitting_launches(new_launches, NEW_LAUNCHES_S)

    taken = [*short, *long]
    in_turn = _slices(_without(launches, taken), _without(others, taken), slices)
    return Division(_names(short), _names(long), in_turn)


def seconds_of(cases: Iterable[Case]) -> float:
    """Return the recorded time of the cases, in which a shared fixture counts once."""
    own_s, fixtures = 0.0, {}
    for case in cases:
        own_s += case.seconds or 0.0
        fixtures |= case.fixtures
    return own_s + sum(fixtures.values())


def only_at_night(cases: Sequence[Case]) -> list[str]:
    """Return the functions without a launch that ``make check`` would never run."""
    by_day = {case.function for case in cases if case.live or not case.nightly}
    return sorted({case.function for case in cases} - by_day)


def _with_estimate(case: Case) -> Case:
    return replace(case, seconds=case.estimate_s) if case.seconds is None else case


def _recorded_and_new(cases: Sequence[Case], new: frozenset[str]) -> tuple[list[Case], list[Case]]:
    recorded = [case for case in cases if case.name not in new]
    return recorded, _without(cases, recorded)


def _short_cases(recorded: Sequence[Case], budget_s: float) -> list[Case]:
    """Return a case of all but the slowest files, and the further cases that fit."""
    in_order = _by_allowance(recorded)
    one_of_each_file = _cheapest_of_each_file(in_order)
    file_count = math.ceil(FILES_SHARE * len(one_of_each_file))
    return _fitting(one_of_each_file[:file_count], in_order, budget_s)


def _long_cases(recorded: Sequence[Case], short: Sequence[Case], budget_s: float) -> list[Case]:
    """Return a case of each file that the short suite lacks, and the further cases that fit.

    A further case is within the allowance of its function, or the cheapest of a missing function.
    """
    in_order = _by_allowance(recorded)
    short_files = {case.file for case in short if not case.live}
    one_of_each_file = _cheapest_of_each_file(in_order)
    of_missing_files = [case for case in one_of_each_file if case.file not in short_files]

    of_missing_functions = _names(_cheapest_of_missing_functions(recorded, short))
    needed_s = _allowances_needed(recorded)
    candidates = [
        case
        for case in _without(in_order, short)
        if needed_s[case.name] <= LONG_ALLOWANCE_S or case.name in of_missing_functions
    ]
    return _fitting(of_missing_files, candidates, budget_s)


def _fitting_launches(cases: Sequence[Case], budget_s: float) -> list[Case]:
    """Return the cases of the cheapest launches that fit into the budget together."""
    chosen = []
    for launch in sorted(_grouped(cases, lambda it: it.launch), key=seconds_of):
        if seconds_of([*chosen, *launch]) <= budget_s:
            chosen += launch
    return chosen


def _slices(
    launches: Sequence[Case], others: Sequence[Case], count: int
) -> tuple[frozenset[str], ...]:
    """Deal whole launches to the slices, and then single cases, each time the slowest first."""
    whole_launches = _grouped(launches, lambda it: it.launch)
    whole_launches.sort(key=seconds_of, reverse=True)
    single_cases = [[case] for case in others]
    single_cases.sort(key=seconds_of, reverse=True)
    # Both share the cores, so the single cases fill up the slices with cheap launches.
    return _dealt([*whole_launches, *single_cases], count)


def _by_allowance(cases: Sequence[Case]) -> list[Case]:
    """Return the cases in the order in which a growing allowance admits them."""
    needed_s = _allowances_needed(cases)
    return sorted(cases, key=lambda it: (needed_s[it.name], it.name))


def _allowances_needed(cases: Sequence[Case]) -> dict[str, float]:
    """Return for each case the time that it takes with all cheaper cases of its function."""
    users = Counter(name for case in cases for name in case.fixtures)

    def with_shares_s(case: Case) -> float:
        return case.seconds + sum(each / users[name] for name, each in case.fixtures.items())

    spent_s, needed_s = defaultdict(float), {}
    for case in sorted(cases, key=with_shares_s):
        spent_s[case.function] += with_shares_s(case)
        needed_s[case.name] = spent_s[case.function]
    return needed_s


def _fitting(first: Sequence[Case], in_order: Sequence[Case], budget_s: float) -> list[Case]:
    """Return the ``first`` cases whatever they take, and then those that fit into the budget."""
    chosen = list(first)
    set_up = {name for case in first for name in case.fixtures}
    left_s = budget_s - seconds_of(first)
    left_for_planted_s = PLANTED_SHARE * budget_s - seconds_of(it for it in first if it.planted)
    for case in _without(in_order, first):
        fixtures_s = sum(each for name, each in case.fixtures.items() if name not in set_up)
        cost_s = case.seconds + fixtures_s
        available_s = min(left_s, left_for_planted_s) if case.planted else left_s
        if cost_s > available_s:
            continue
        chosen.append(case)
        set_up.update(case.fixtures)
        left_s -= cost_s
        if case.planted:
            left_for_planted_s -= cost_s
    return chosen


def _cheapest_of_each_file(cases: Sequence[Case]) -> list[Case]:
    """Return one case of each file, the cheapest first."""
    return sorted(_cheapest_of_each(cases, lambda it: it.file), key=lambda it: seconds_of([it]))


def _cheapest_of_missing_functions(cases: Sequence[Case], short: Sequence[Case]) -> list[Case]:
    short_functions = {case.function for case in short if not case.live}
    missing = [case for case in cases if case.function not in short_functions]
    return _cheapest_of_each(missing, lambda it: it.function)


def _cheapest_of_each(cases: Iterable[Case], key: Callable[[Case], str]) -> list[Case]:
    return [min(group, key=lambda it: seconds_of([it])) for group in _grouped(cases, key)]


def _names(cases: Iterable[Case]) -> frozenset[str]:
    return frozenset(case.name for case in cases)


def _without(cases: Iterable[Case], excluded: Iterable[Case]) -> list[Case]:
    names = _names(excluded)
    return [case for case in cases if case.name not in names]


def _grouped(cases: Iterable[Case], key: Callable[[Case], str]) -> list[list[Case]]:
    groups = defaultdict(list)
    for case in cases:
        groups[key(case)].append(case)
    return list(groups.values())


def _dealt(groups: Sequence[Sequence[Case]], count: int) -> tuple[frozenset[str], ...]:
    """Deal the groups in their order, each to the emptiest of ``count`` slices."""
    slices, seconds = [set() for _ in range(count)], [0.0] * count
    for group in groups:
        emptiest = seconds.index(min(seconds))
        slices[emptiest].update(case.name for case in group)
        seconds[emptiest] += seconds_of(group)
    return tuple(frozenset(names) for names in slices)
