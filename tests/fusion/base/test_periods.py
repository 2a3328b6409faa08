"""Sets of periods, against sets of whole seconds."""

from hypothesis import given
from hypothesis import strategies as st

from fusion.base.periods import covers, joined, within, without

PERIODS = st.lists(st.tuples(st.integers(0, 20), st.integers(0, 20)), max_size=5)


def seconds(periods):
    return {at for from_s, to_s in periods for at in range(from_s, to_s)}


@given(PERIODS, PERIODS)
def test_periods_behave_like_sets(ours, theirs):
    assert seconds(joined(ours)) == seconds(ours)
    assert covers(ours, 7) == (7 in seconds(ours))
    assert seconds(within(ours, 5, 12)) == seconds(ours) & set(range(5, 12))
    assert seconds(without(ours, theirs)) == seconds(ours) - seconds(theirs)


def test_periods_that_touch_are_one():
    assert joined([(3, 5), (1, 3), (6, 7), (9, 9)]) == [(1, 5), (6, 7)]
