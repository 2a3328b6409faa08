"""Any loss delays a message, until its connection is closed."""

import pytest

from fusion.base.packet_loss import NEVER_S, draw_loss_delay_s, worst_loss_delay_s


@pytest.mark.parametrize("loss", [0.02, 0.1, 0.9])
@pytest.mark.parametrize(
    ("losses_in_a_row", "delay_s"),
    [(0, 0.0), (1, 0.2), (2, 0.6), (4, 3.0), (6, 12.6), (7, NEVER_S)],
)
def test_each_repetition_comes_twice_as_late(loss, losses_in_a_row, delay_s):
    draws = iter([True] * losses_in_a_row + [False])
    assert draw_loss_delay_s(loss, lambda _: next(draws)) == pytest.approx(delay_s)


@pytest.mark.parametrize(("loss", "delay_s"), [(0, 0), (0.05, 0.2), (0.3, 1.4), (1, NEVER_S)])
def test_the_delay_of_one_message_in_a_hundred(loss, delay_s):
    assert worst_loss_delay_s(loss, 0.01) == pytest.approx(delay_s)
