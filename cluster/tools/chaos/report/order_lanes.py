"""Orders of an operator in a report: their lanes in the timeline, and their table."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.reports.charts.axis import TimeAxis
from cluster.files.reports.charts.elements import Markup
from cluster.files.reports.charts.lanes import Bar, marks
from cluster.files.reports.tables import Cells
from fusion.chaos.experiment.evidence import OperatorRequest
from fusion.chaos.experiment.formatting import format_seconds

ORDERS = ("Operation", "#Requested", "#Finished", "Outcome")


def order_lanes(axis: TimeAxis, orders: Sequence[OperatorRequest]) -> list[Markup]:
    """Return a lane for each kind of order, with a mark for each time it was given."""
    bars: dict[str, list[Bar]] = {}
    for order in _by_time(orders):
        style = "event error" if order.problem else "event info"
        title = f"{format_seconds(order.at_s)} {order}: {_outcome(order)}"
        bars.setdefault(order.action, []).append(Bar(order.at_s, order.at_s, style, title))
    return [marks(axis, action.replace("_", " "), found) for action, found in bars.items()]


def order_cells(orders: Sequence[OperatorRequest]) -> list[Cells]:
    return [
        (str(each), format_seconds(each.at_s), _ended(each), _outcome(each))
        for each in _by_time(orders)
    ]


def _by_time(orders: Sequence[OperatorRequest]) -> list[OperatorRequest]:
    return sorted(orders, key=lambda order: order.at_s)


def _ended(order: OperatorRequest) -> str:
    return "-" if order.ended_s is None else format_seconds(order.ended_s)


def _outcome(order: OperatorRequest) -> str:
    return order.remarks if order.problem else "; ".join(filter(None, ("done", order.remarks)))
