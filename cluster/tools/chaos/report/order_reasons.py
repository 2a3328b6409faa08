"""Orders in the summary of an experiment, with each reason of a failure once."""

from __future__ import annotations

from collections.abc import Sequence

from fusion.chaos.experiment.evidence import OperatorRequest


class OrderReasons:
    """Verdict, findings and orders each have the whole reason, since reports show them apart. A
    summary has them one below the other.
    """

    def __init__(self, orders: Sequence[OperatorRequest]) -> None:
        self._failed = [order for order in orders if order.problem]
        self._printed = set[OperatorRequest]()

    def once(self, text: str) -> str:
        """Return ``text`` without the reasons of orders that an earlier text had."""
        for order in self._failed:
            if f"'{order}' {order.problem}" in text:
                if order in self._printed and order.refused:
                    text = text.replace(f": {order.refused}", "")
                self._printed.add(order)
        return text

    def has_printed(self, order: OperatorRequest) -> bool:
        return order in self._printed

    def remarks(self, order: OperatorRequest) -> str:
        """Return the remarks on ``order``, without the advice that an earlier order had."""
        cause, *further = order.refused.split("; ")
        printed = {clause for each in self._printed for clause in _clauses(each, order)}
        if order.refused:
            self._printed.add(order)
        new_clauses = [clause for clause in further if clause not in printed]
        return order.remarks.replace(order.refused, "; ".join((cause, *new_clauses)))


def _clauses(earlier: OperatorRequest, order: OperatorRequest) -> list[str]:
    """Return the clauses of an ``earlier`` reason, as they would be for the VM of ``order``."""
    return earlier.refused.replace(f" {earlier.vm} ", f" {order.vm} ").split("; ")
