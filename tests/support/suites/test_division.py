"""The markers that come from recorded times."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from tests.support.suites.division import FURTHER_CASE_S, Case, further, sample


@pytest.mark.parametrize(("budget_s", "expected"), [(9.0, "135"), (8.9, "13"), (0.0, "1")])
def test_the_fastest_functions_fill_the_sample(budget_s, expected):
    cases = [Case(f"a.py::{seconds}", seconds) for seconds in (6, 1, 5, 3)]
    assert sample(cases, budget_s) == {f"a.py::{each}" for each in expected}


def test_a_long_table_does_not_crowd_out_a_slower_function():
    table = [Case(f"a.py::table[{row}]", 0.125) for row in range(8)]
    assert sample([Case("a.py::failover", 0.375), *table], 1.0) == {"a.py::failover", table[0].name}


def test_only_the_slowest_files_give_way():
    cases = [Case(f"{seconds}.py::x", seconds) for seconds in range(1, 51)]
    assert sample(cases, 0.0) == {case.name for case in cases[:46]}


def test_a_shared_fixture_counts_once():
    cases = [Case(f"a.py::{name}", 1.0, {"a.py::fixture": 5.0}) for name in "xyz"]
    assert sample(cases, 7.0) == {"a.py::x", "a.py::y"}


CASES = st.lists(
    st.builds(
        Case,
        st.tuples(*[st.integers(0, 3)] * 3).map(lambda it: "{}.py::f{}[{}]".format(*it)),
        st.floats(0.0, 3 * FURTHER_CASE_S),
    ),
    unique_by=lambda case: case.name,
)


@given(CASES)
def test_each_function_keeps_its_quick_cases_and_at_least_one(cases):
    at_night = further(cases)
    by_day = [case for case in cases if case.name not in at_night]
    assert {case.function for case in by_day} == {case.function for case in cases}
    assert all(case in by_day for case in cases if case.seconds <= FURTHER_CASE_S)
    slow = [case.function for case in by_day if case.seconds > FURTHER_CASE_S]
    assert len(slow) == len(set(slow))
    assert at_night.isdisjoint(sample(cases))
