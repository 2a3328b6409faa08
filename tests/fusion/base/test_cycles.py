"""Cycles that no periodic sender locks onto."""

import numpy as np
import pytest

from fusion.base.cycles import rest_of_cycle_s


@pytest.mark.parametrize("every_s", [0.025, 0.05, 0.2, 0.4, 1.0, 7.2, 60.0])
def test_senders_of_any_interval_see_all_waits(every_s):
    waits_s = [rest_of_cycle_s(turn * every_s, 0.05, seed=1) for turn in range(3_000)]
    assert np.percentile(waits_s, [5, 50, 95]) == pytest.approx([0.0025, 0.025, 0.0475], abs=0.003)


def test_cycles_keep_close_to_their_interval():
    ends_s = [0.0]
    for _ in range(5_000):
        busy_until_s = ends_s[-1] + 0.2
        ends_s.append(busy_until_s + rest_of_cycle_s(busy_until_s, 1.0, seed=2))
    lengths_s = np.diff(ends_s[1:])
    assert lengths_s.mean() == pytest.approx(1.0, abs=0.01)
    assert 0.85 < lengths_s.min() < lengths_s.max() < 1.15
