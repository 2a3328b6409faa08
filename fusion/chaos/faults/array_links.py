"""Links of arrays with a standby: those between their nodes and their witness (``arbiter``)."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

from fusion.chaos.faults.party_names import ARBITER
from fusion.chaos.faults.plan import Between, Recurrence

if TYPE_CHECKING:
    from fusion.spec import ArraySpec


class ArrayLinks:
    """Links of the pairs among ``arrays``. The name of an array stands for its witness."""

    def __init__(self, arrays: Sequence[ArraySpec]) -> None:
        #: Nodes of the pair, by each name at which a fault of its links can begin.
        self.nodes = {
            name: array.nodes
            for array in arrays
            if array.standby
            for name in (*array.nodes, array.name)
        }

    def ends(
        self, name: str, statistics: Recurrence, chance: float
    ) -> tuple[tuple[str, ...], tuple[str, ...]]:
        """Return targets and peers of a fault of the links of ``name``; no peers if the plan has
        no such faults.
        """
        nodes = self.nodes[name]
        if name not in nodes:
            return (ARBITER,), nodes if Between.ARRAY_ARBITER in statistics.between else ()
        possible = statistics.ends((Between.ARRAY_ARRAY, Between.ARRAY_ARBITER))
        if not possible:
            return (name,), ()
        if possible[int(chance * len(possible))] is Between.ARRAY_ARBITER:
            return (name,), (ARBITER,)
        return (name,), tuple(node for node in nodes if node != name)
