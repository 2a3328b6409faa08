"""Durations of orders, from the instant at which they were given."""

from __future__ import annotations

from collections.abc import Sequence

from fusion.chaos.experiment.evidence import Finding, Judgement, OperatorRequest, OrderOutcome
from fusion.chaos.experiment.formatting import format_outcome
from fusion.chaos.experiment.spec import Condition


def order_outcomes(orders: Sequence[OperatorRequest]) -> dict[str, float]:
    """Return the longest duration only if all succeeded: a failure can be quick."""
    times_s = [it.ended_s - it.at_s for it in orders if it.ended_s is not None and not it.problem]
    return {"orders_s": max(times_s)} if orders and len(times_s) == len(orders) else {}


def blocked_orders(orders: Sequence[OperatorRequest]) -> list[OperatorRequest]:
    """Return the required orders that an obstacle in the datacenter has prevented."""
    return [order for order in orders if order.obstacle and not order.may_fail]


def failure_by_obstacle(condition: Condition, orders: Sequence[OperatorRequest]) -> Finding | None:
    """Return the failure of an upper limit on ``orders_s``, if an obstacle prevents an order.

    Such an order is not done in any time, so the control does not matter. Other refusals may be
    mistakes of the experiment, and prove nothing about the datacenter.
    """
    if condition.figure != "orders_s" or condition.comparison.wants_more:
        return None
    blocked = blocked_orders(orders)
    if not blocked:
        return None
    first = blocked[0]
    outcome = format_outcome("not completed", condition)
    sentence = f"{outcome}. The operation '{first}' {first.problem}."
    return Finding(condition, Judgement.FAIL, sentence, None, None)


def least_duration_s(order: OperatorRequest, now_s: float) -> float:
    """Return the time that ``order`` is known to have taken until ``now_s``."""
    if order.ended_s is not None:
        return order.ended_s - order.at_s
    return now_s - order.at_s if order.outcome is OrderOutcome.UNDER_WAY else 0.0
