"""The rule that gives each case its suite."""

from collections import Counter
from dataclasses import replace
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.support.suites import account
from tests.support.suites.division import (
    LONG_ALLOWANCE_S,
    LONG_S,
    NEW_LAUNCHES_S,
    NEW_LONG_S,
    NEW_SHORT_S,
    PLANTED_SHARE,
    SHORT_LAUNCHES,
    Case,
    Division,
    divide,
    only_at_night,
    seconds_of,
)
from tests.support.suites.selection import of_long_suite

SHORT, LONG, SLICE, NIGHT = "short", "long", "slice", "night"


def places(*cases, short_s, long_s=LONG_S):
    divided = divide(cases, short_s, long_s)
    of = dict.fromkeys(divided.short, SHORT) | dict.fromkeys(divided.long, LONG)
    of |= {name: SLICE for names in divided.slices for name in names}
    return [of.get(case.name, NIGHT) for case in cases]


@pytest.mark.parametrize(("short_s", "third"), [(9.0, SHORT), (8.9, LONG)])
def test_the_cheapest_functions_fill_the_budget(short_s, third):
    cases = [Case(f"a.py::{seconds}", seconds) for seconds in (6.0, 1.0, 5.0, 3.0)]
    assert places(*cases, short_s=short_s) == [LONG, SHORT, third, SHORT]


def test_a_long_table_does_not_crowd_out_a_slower_function():
    table = [Case(f"a.py::table[{row}]", 0.125) for row in range(8)]
    found = places(Case("a.py::failover", 0.375), *table, short_s=1.0)
    assert found == [SHORT, *[SHORT] * 5, *[LONG] * 3]


def test_a_file_keeps_its_cheapest_case_whatever_the_budget():
    shared = Case("b.py::shares", 0.1, {"b.py::fixture": 7.0})
    cases = [Case("a.py::x", 1.0), Case("a.py::y", 2.0), shared, Case("b.py::z", 5.0)]
    assert places(*cases, short_s=0.0) == [SHORT, LONG, LONG, SHORT]


def test_only_the_slowest_files_give_way():
    cases = [Case(f"{seconds}.py::x", float(seconds)) for seconds in range(1, 51)]
    assert places(*cases, short_s=0.0) == [*[SHORT] * 46, *[LONG] * 4]


@pytest.mark.parametrize(("short_s", "second"), [(12.0, SHORT), (11.9, LONG)])
def test_planted_bugs_take_a_quarter_at_most(short_s, second):
    bugs = [Case(f"a.py::bug{seconds}", seconds, planted=True) for seconds in (1.0, 2.0)]
    assert places(*bugs, Case("a.py::x", 8.0), short_s=short_s) == [SHORT, second, SHORT]


def test_a_shared_fixture_counts_once():
    cases = [Case(f"a.py::{name}", 1.0, {"a.py::fixture": 5.0}) for name in "xyz"]
    assert seconds_of(cases) == 8.0
    assert places(*cases, short_s=7.0) == [SHORT, SHORT, LONG]


@pytest.mark.parametrize(("share", "second"), [(0.75, LONG), (0.76, SLICE)])
def test_cases_beyond_the_allowance_of_their_function_take_turns(share, second):
    cases = [Case(f"a.py::x[{it}]", it * LONG_ALLOWANCE_S) for it in (0.25, share)]
    assert places(*cases, short_s=0.0) == [SHORT, second]


def test_a_function_keeps_its_cheapest_case_beyond_its_allowance():
    cases = [Case("a.py::x", 1.0), Case("a.py::y[1]", 90.0), Case("a.py::y[2]", 60.0)]
    assert places(*cases, short_s=0.0) == [SHORT, SLICE, LONG]


@pytest.mark.parametrize(("long_s", "third"), [(8.0, LONG), (7.9, SLICE)])
def test_the_slowest_functions_take_turns_once_the_long_suite_is_full(long_s, third):
    cases = [Case(f"a.py::{seconds}", seconds) for seconds in (6.0, 1.0, 5.0, 3.0)]
    assert places(*cases, short_s=0.0, long_s=long_s) == [SLICE, SHORT, third, LONG]


def test_each_file_has_a_case_in_every_check_whatever_the_budgets():
    cases = [Case(f"{seconds}.py::x", float(seconds)) for seconds in range(1, 51)]
    found = places(*cases, Case("50.py::y", 51.0), short_s=0.0, long_s=0.0)
    assert found == [*[SHORT] * 46, *[LONG] * 4, SLICE]


def test_further_cases_fill_up_the_slices_with_cheap_launches():
    launches = [Case("slow::x", 9.0, live=True), Case("cheap::x", 2.0, live=True)]
    cases = [Case(f"a::x[{seconds}]", float(seconds)) for seconds in (1, 3, 4)]
    slices = divide([*cases, *launches], short_s=0.0, slices=2).slices
    assert slices == ({"slow::x"}, {"cheap::x", "a::x[3]", "a::x[4]"})


def test_a_cheap_new_case_always_runs_unless_it_is_nightly():
    new = Case("a.py::x[1]", None), Case("b.py::x", None, live=True)
    assert places(*new, Case("a.py::x[2]", None, nightly=True), short_s=0.0) == [SHORT, LONG, NIGHT]


def test_many_new_cases_fill_their_own_budgets_and_then_take_turns():
    new = [Case(f"a.py::new{number}", None, estimate_s=1.0) for number in range(200)]
    recorded, *found = places(Case("a.py::x", 2.0), *new, short_s=2.0)
    assert recorded == SHORT
    in_turn = len(new) - NEW_SHORT_S - NEW_LONG_S
    assert Counter(found) == {SHORT: NEW_SHORT_S, LONG: NEW_LONG_S, SLICE: in_turn}


def test_a_new_table_does_not_crowd_out_another_new_function():
    table = [Case(f"a.py::table[{row}]", None, estimate_s=0.5) for row in range(200)]
    assert places(*table, Case("b.py::x", None, estimate_s=2.0), short_s=0.0)[-1] == SHORT


def test_new_launches_beyond_their_budget_take_turns_as_a_whole():
    def launch(file, share):
        each_s = share * NEW_LAUNCHES_S / 2
        return [Case(f"{file}::{it}", None, live=True, estimate_s=each_s) for it in "xy"]

    assert places(*launch("a", 0.7), *launch("b", 0.5), short_s=0.0) == [SLICE, SLICE, LONG, LONG]


def test_launches_take_turns_but_for_those_of_the_short_suite():
    assert all((Path(__file__).parents[3] / file).exists() for file in SHORT_LAUNCHES)
    cases = [Case(f"{file}::x", 1.0, live=True) for file in (*SHORT_LAUNCHES, "tests/live/a.py")]
    assert places(*cases, short_s=9.0) == [SHORT, SHORT, SHORT, SLICE]


def test_the_cases_of_a_launch_are_in_one_slice():
    def launch(file, world, seconds):
        return [Case(f"{file}::{it}[{world}]", seconds, live=True, world=world) for it in "xy"]

    slow, cheap, other = launch("a", "live", 5.0), launch("a", "sim", 2.0), launch("b", "", 2.0)
    slices = divide([*cheap, *slow, *other], slices=2).slices
    assert slices == ({it.name for it in slow}, {it.name for it in (*cheap, *other)})


@pytest.mark.parametrize(
    ("name", "expected"), [("2", "ly"), ("all", "lxy"), ("common", "l"), ("only-2", "y")]
)
def test_the_long_suite_has_its_common_part_or_slices_or_both(name, expected):
    divided = Division(frozenset("s"), frozenset("l"), (frozenset("x"), frozenset("y")))
    assert of_long_suite(divided, name) == set(expected)


def test_a_function_without_a_launch_cannot_hide_in_the_night():
    cases = [
        Case("a.py::hidden[1]", 1.0, nightly=True),
        Case("a.py::partly[1]", 1.0),
        Case("a.py::partly[2]", 1.0, nightly=True),
        Case("b.py::launch", 1.0, live=True, nightly=True),
    ]
    assert only_at_night(cases) == ["a.py::hidden"]


CASES = st.lists(
    st.builds(
        Case,
        st.tuples(*[st.integers(0, 3)] * 3).map(lambda it: "{}.py::f{}[{}]".format(*it)),
        st.none() | st.floats(0.0, 3.0),
        st.sampled_from([{}, {"fixture": 2.0}]),
        live=st.booleans(),
        planted=st.booleans(),
        nightly=st.booleans(),
    ),
    unique_by=lambda case: case.name,
    min_size=20,
)


@given(CASES, st.floats(0.0, 40.0))
def test_what_holds_for_any_tests(cases, short_s):
    divided = divide(cases, short_s)
    runs = Counter(
        name for names in (divided.short, divided.long, *divided.slices) for name in names
    )
    assert runs == {case.name: 1 for case in cases if not case.nightly}

    plain = [case for case in cases if not case.live and not case.nightly]
    short = [case for case in plain if case.name in divided.short]
    always = [case for case in plain if case.name in divided.short | divided.long]
    assert {case.file for case in short} == {case.file for case in plain}
    assert {case.function for case in always} == {case.function for case in plain}
    assert {case.name for case in short} == divide(plain, short_s).short

    least = [case for case in plain if case.name in divide(plain, 0.0).short]
    for budget_s, counts in (
        (short_s, lambda it: it.seconds is not None),
        (short_s * PLANTED_SHARE, lambda it: it.seconds is not None and it.planted),
    ):
        spent_s, least_s = (sum(it.seconds for it in of if counts(it)) for of in (short, least))
        assert spent_s <= max(budget_s, least_s) + 1e-9


@given(CASES, st.floats(0.0, 20.0), st.floats(0.0, 100.0))
def test_both_parts_agree_on_the_slices_and_lose_no_case(cases, long_s, estimate_s):
    cases = [replace(case, estimate_s=estimate_s) for case in cases]
    whole = divide(cases, 0.0, long_s, slices=3)
    runs = Counter(name for names in (whole.short, whole.long, *whole.slices) for name in names)
    assert runs == {case.name: 1 for case in cases if not case.nightly}
    launches = {case.name: case for case in cases if case.live}
    alone = divide(list(launches.values()), 0.0, long_s, slices=3)
    assert alone.slices == tuple(names.intersection(launches) for names in whole.slices)


def test_a_run_accounts_for_what_it_has_and_lacks():
    selected = [Case("tests/a.py::x[1]", 3.0), Case("tests/a.py::bug", 1.0, planted=True)]
    left_out = [
        Case("tests/a.py::x[2]", 9.0),
        Case("tests/live/c.py::z[live]", 9.0, live=True, world="live"),
    ]
    among = [*selected, *left_out, Case("tests/b.py::y", 1.0)]
    assert account.of_selection(selected, among, left_out) == [
        "Without a launch, selected: 2 of 4 cases, 2 of 3 functions, 1 of 2 files.",
        "  Planted bugs take 25% of their recorded time.",
        "  Left out for other slices: 1 further cases of 1 functions.",
        "With a launch, selected: 0 of 1 cases, 0 of 1 functions, 0 of 1 files.",
        "  Left out for other slices: live/c.py (live).",
    ]
