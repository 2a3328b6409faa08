"""The seeds of many runs, as they are written on the command line."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.cli.terminal.seeds import format_seeds, parse_seeds
from fusion.errors import InvalidInput


@pytest.mark.parametrize(
    ("written", "seeds"),
    [
        ("3", [1, 2, 3]),
        ("1..3", [1, 2, 3]),
        ("1-3", [1, 2, 3]),
        ("1,2,3", [1, 2, 3]),
        (" 1 .. 3 ", [1, 2, 3]),
        ("3..3", [3]),
        ("7,3", [7, 3]),
        ("1..3,7,10-12", [1, 2, 3, 7, 10, 11, 12]),
        ("1..3,2..4", [1, 2, 3, 4]),
        ("0..1", [0, 1]),
    ],
)
def test_seeds(written: str, seeds: list[int]) -> None:
    assert list(parse_seeds(written)) == seeds


@pytest.mark.parametrize(
    ("written", "sentence"),
    [
        ("", "'' is not a valid range; for example, 1..500, 1,2,5 or 500"),
        ("1,", "'1,' is not a valid range"),
        ("1..x", "'1..x' is not a valid range"),
        ("-3", "'-3' is not a valid range"),
        ("1.5", "'1.5' is not a valid range"),
        ("5..1", "5..1 is backwards; use 1..5"),
        ("0", "must be between 1 and 1,000,000; to run only seed 0, use --seed 0"),
        ("1..2000000", "1..2000000 is too many; the limit is 1,000,000 seeds"),
        ("1..600000,700000..1300000", "is too many"),
        ("9" * 30, "is not a valid range"),
    ],
)
def test_what_names_no_seeds(written: str, sentence: str) -> None:
    with pytest.raises(InvalidInput) as refused:
        parse_seeds(written)
    assert str(refused.value).startswith("--seeds: ")
    assert sentence in str(refused.value)


@given(st.lists(st.integers(0, 30), min_size=1, unique=True))
def test_what_is_written_reads_back(seeds: list[int]) -> None:
    assert list(parse_seeds(format_seeds(seeds))) == seeds
