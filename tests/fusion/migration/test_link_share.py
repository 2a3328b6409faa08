"""Shares of a link: equal at any time, and in total its whole capacity."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.migration.link_share import mean_share

SIZES = st.lists(st.integers(0, 1000), max_size=12)


@pytest.mark.parametrize(
    ("own", "others", "waiting", "slots", "share"),
    [
        (100, [], [], 8, 1.0),
        (100, [100], [], 8, 1 / 2),
        (100, [900, 900], [], 8, 1 / 3),
        (300, [100], [], 8, 300 / 400),
        (300, [100], [100], 2, 300 / 500),  # in the place of the first
        (300, [100], [100], 8, 300 / 500),  # beside it
        (100, [100], [500], 2, 1 / 2),  # waits until both are complete
        (100, [900, 900], [900], 2, 1 / 3),  # there were more slots when they began
        (0, [100], [], 8, 1.0),
    ],
)
def test_shares(
    own: float, others: list[float], waiting: list[float], slots: int, share: float
) -> None:
    assert mean_share(own, others, waiting, slots) == pytest.approx(share)


@given(st.integers(1, 1000), SIZES, SIZES, st.integers(1, 9))
def test_a_share_is_never_less_than_that_of_all_at_once(
    own: int, others: list[int], waiting: list[int], slots: int
) -> None:
    share = mean_share(own, others, waiting, slots)
    assert share >= 1 / max(slots, len(others) + 1) - 1e-9
    # The link is always in use until this transfer is complete.
    assert own / (own + sum(others) + sum(waiting)) - 1e-9 <= share <= 1


@given(st.integers(1, 1000), SIZES)
def test_the_last_one_is_through_when_all_is_sent(own: int, others: list[int]) -> None:
    largest = max([own, *others])
    share = mean_share(largest, others, [], 99)
    assert largest / share == pytest.approx(largest + sum(others))
