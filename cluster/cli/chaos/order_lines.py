"""Orders in the summary of an experiment, with each reason of a failure once."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from cluster.cli.chaos.words import names
from cluster.cli.terminal.text import paragraph
from fusion.chaos.experiment.evidence import OperatorRequest
from fusion.chaos.experiment.formatting import format_seconds


class OrderReasons:
    """Verdict, findings and orders each have the whole reason, since reports show them apart. A
    summary has them one below the other.
    """

    def __init__(self, orders: Sequence[OperatorRequest]) -> None:
        self._failed = [order for order in orders if order.refused]
        self._printed = set[OperatorRequest]()

    def once(self, text: str) -> str:
        """Return ``text`` without the reasons of orders that an earlier text had."""
        for order in self._failed:
            if f"{order} {order.problem}" in text:
                if order in self._printed:
                    text = text.replace(f": {order.refused}", "")
                self._printed.add(order)
        return text

    def remarks(self, order: OperatorRequest) -> str:
        """Return the remarks on ``order``. Of like orders without room, one has the reason."""
        is_explained = order in self._printed or (
            order.lacks_room
            and any(each.lacks_room and each.action == order.action for each in self._printed)
        )
        if is_explained:
            return order.remarks.replace(f": {order.refused}", "")
        if order.refused:
            self._printed.add(order)
        return order.remarks


def order_lines(orders: Sequence[OperatorRequest], reasons: OrderReasons) -> Iterator[str]:
    """Yield the orders that were simply done in one line, and each other one in its own."""
    done = [f"{it} at {format_seconds(round(it.at_s, 1))}" for it in orders if not it.remarks]
    if done:
        yield from paragraph(f"orders that were done: {names(done)}", "  ", indent=4)
    for order in orders:
        if order.remarks:
            what = f"{order} at {format_seconds(order.at_s)}"
            what += "" if order.problem else " was done;"
            yield from paragraph(f"{what} {reasons.remarks(order)}", "  ", indent=4)
