"""The parts of a state history from which its health follows."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from cluster.telemetry.state_history.states import VmDisplayState

Row = dict[str, Any]
#: Instant of a sample, its numbers of VMs by display state, and whether the VRM was away.
Counts = Sequence[float]


@dataclass(frozen=True, slots=True)
class Source:
    """A state history without its frames. Earlier versions lack some tables and facts."""

    about: Mapping[str, Any]
    tables: Mapping[str, Mapping[str, Any]]
    logs: Mapping[str, Sequence[Any]]
    facts: Mapping[str, Any]
    counts: Sequence[Counts]

    def table(self, name: str) -> Mapping[str, Any]:
        return self.tables.get(name, {})

    @property
    def first_s(self) -> float:
        return self.counts[0][0] if self.counts else 0.0

    def first_answer_s(self, client: int) -> float:
        """Return the instant from which a client counts: a VM that boots has lost nothing."""
        known = self.facts.get("first_answers")
        if known is None:
            # The last answer before a gap is up to an interval before the sample.
            return launch_end_s(self.counts) - 1.0
        return end_of(known[client] if client < len(known) else None)


def end_of(instant: float | None) -> float:
    """Return the end of a row; one that lasts ends at infinity."""
    return math.inf if instant is None else instant


def written(instant_s: float) -> float | None:
    """Return an instant as rows have it."""
    return round(instant_s, 3) if math.isfinite(instant_s) else None


def count_of(counts: Counts, *states: VmDisplayState) -> int:
    return int(sum(counts[1 + state] for state in states))


def launch_end_s(rows: Sequence[Counts]) -> float:
    """Return the first instant at which VMs run and none starts, or at which one has failed."""
    state = VmDisplayState
    for row in rows:
        booted = count_of(row, state.RUNS) and not count_of(row, state.WAITS, state.BOOTS)
        if booted or count_of(row, state.SILENT, state.FROZEN, state.ABANDONED):
            return row[0]
    return math.inf
