"""Conditions of experiments, as people write them."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.tools.chaos.file.conditions import parse_condition
from fusion.chaos.experiment.spec import Comparison, Condition
from fusion.errors import InvalidInput

SIGNS = {
    ">=": Comparison.AT_LEAST,
    "≥": Comparison.AT_LEAST,
    "<=": Comparison.AT_MOST,
    "≤": Comparison.AT_MOST,
    "=": Comparison.EQUAL,
    "==": Comparison.EQUAL,
    ">": Comparison.ABOVE,
    "<": Comparison.BELOW,
}


@given(
    st.sampled_from(list(SIGNS)),
    st.sampled_from(["", " "]),
    st.sampled_from(["", "web-*", "db-01"]),
    st.sampled_from(
        [
            ("availability", "80", 0.8),
            ("availability", "80%", 0.8),
            ("availability", "80 %", 0.8),
            ("availability", "0.8", 0.8),
            ("availability", "1", 1.0),
            ("longest_gap_s", "30", 30.0),
            ("longest_gap_s", "30s", 30.0),
            ("longest_gap_s", "0.5 minutes", 30.0),
            ("lost_entries", "0", 0.0),
            ("lost_entries", "3 entries", 3.0),
        ]
    ),
)
def test_every_sign_with_and_without_units(
    sign: str, space: str, pattern: str, written: tuple[str, str, float]
) -> None:
    figure, bound, value = written
    of = f" of {pattern}" if pattern else ""
    condition = parse_condition(f"{figure}{of}{space}{sign}{space}{bound}")
    assert condition == Condition(figure, SIGNS[sign], value, pattern)


@pytest.mark.parametrize(
    ("written", "sentence"),
    [
        (
            "rto_s <> 3",
            "'rto_s <> 3' is not a condition; expected a measurement, one of >= > <= < =, and",
        ),
        ("availability >= 99,5%", "'99,5%' contains a comma; use 99.5%"),
        (
            "availability >= 120",
            "'120' is not a valid limit for availability; for example, 95%",
        ),
        ("failovers <= 3 s", "'3 s' is not a valid limit for failovers; for example, 3"),
        ("rto <= 3s", "rto is not a known measurement; use service_longest_outage_s for a service"),
    ],
)
def test_what_cannot_be_a_condition(written: str, sentence: str) -> None:
    with pytest.raises(InvalidInput) as refused:
        parse_condition(written)
    assert str(refused.value).startswith(sentence)


def test_strict_comparisons_leave_the_bound_out() -> None:
    assert not Comparison.BELOW.holds(30, 30)
    assert Comparison.BELOW.holds(29.9, 30)
    assert not Comparison.ABOVE.holds(30, 30)
    assert Comparison.ABOVE.holds(30.1, 30)
