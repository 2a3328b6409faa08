"""Durations of orders, from the instant at which they were given."""

from __future__ import annotations

from collections.abc import Sequence

from fusion.chaos.experiment.evidence import Finding, Judgement, OperatorRequest, OrderOutcome
from fusion.chaos.experiment.formatting import format_outcome
from fusion.chaos.experiment.spec import Condition


def order_outcomes(orders: Sequence[OperatorRequest]) -> dict[str, float]:
    """Return the longest duration only if all were carried out: a failure can be quick."""
    times_s = [it.ended_s - it.at_s for it in orders if it.ended_s is not None and not it.problem]
    return {"orders_s": max(times_s)} if orders and len(times_s) == len(orders) else {}


def failure_without_room(condition: Condition, orders: Sequence[OperatorRequest]) -> Finding | None:
    """Return the failure of an upper limit on ``orders_s``, if a required order had no room.

    Such an order is not done in any time, so the control does not matter. Other refusals may be
    mistakes of the experiment, and prove nothing about the datacenter.
    """
    if condition.figure != "orders_s" or condition.comparison.wants_more:
        return None
    for order in orders:
        if order.lacks_room and not order.may_fail:
            outcome = format_outcome("not done", condition)
            sentence = f"{outcome}. The order to {order} {order.problem}."
            return Finding(condition, Judgement.FAIL, sentence, None, None)
    return None


def least_duration_s(order: OperatorRequest, now_s: float) -> float:
    """Return the time that ``order`` is known to have taken until ``now_s``."""
    if order.ended_s is not None:
        return order.ended_s - order.at_s
    return now_s - order.at_s if order.outcome is OrderOutcome.UNDER_WAY else 0.0
