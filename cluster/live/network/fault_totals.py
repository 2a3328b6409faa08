"""Combined effect of all faults of one kind on each target, with notification of changes."""

from __future__ import annotations

from collections.abc import Callable, Hashable, Mapping


class FaultTotals[Entity: Hashable]:
    """Totals by target; ``apply`` is called for every change, with 0 when the last fault ends."""

    def __init__(self, apply: Callable[[Entity, float], None]) -> None:
        self._apply = apply
        self._totals: dict[Entity, float] = {}

    def update(self, totals: Mapping[Entity, float]) -> None:
        """Replace the totals; targets that are not in ``totals`` get 0."""
        for entity in totals.keys() | self._totals.keys():
            if totals.get(entity, 0.0) != self._totals.get(entity, 0.0):
                self._apply(entity, totals.get(entity, 0.0))
        self._totals = dict(totals)
