"""The tables of a state history as a source of accounts and health, and the values in rows."""

from __future__ import annotations

import math
from bisect import bisect_left
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from operator import itemgetter
from typing import Any

from cluster.telemetry.state_history.states import VmDisplayState
from fusion.health.faults import InjectedFault

Row = dict[str, Any]
#: A state history without its frames, as ``picture.json`` has it.
Document = dict[str, Any]
#: Instant of a sample, its numbers of VMs by display state, and whether the VRM was away.
Counts = Sequence[float]


@dataclass(frozen=True, slots=True)
class Source:
    """A state history without its frames."""

    about: Mapping[str, Any]
    tables: Mapping[str, Mapping[str, Any]]
    logs: Mapping[str, Sequence[Any]]
    facts: Mapping[str, Any]
    counts: Sequence[Counts]

    @classmethod
    def of(cls, document: Mapping[str, Any]) -> Source:
        return cls(*(document[key] for key in ("about", "tables", "logs", "facts", "counts")))

    def table(self, name: str) -> Mapping[str, Any]:
        return self.tables.get(name, {})

    @property
    def first_s(self) -> float:
        return self.counts[0][0] if self.counts else 0.0

    def sample_before_s(self, at_s: float) -> float:
        """Return the instant of the previous sample. It is long ago while time is advanced."""
        before = bisect_left(self.counts, at_s - 0.05, key=itemgetter(0))
        return self.counts[before - 1][0] if before else at_s

    def first_answer_s(self, client: int) -> float:
        """Return the instant from which a client counts: a VM that boots has lost nothing."""
        known = self.facts.get("first_answers", ())
        return end_of(known[client] if client < len(known) else None)


def end_of(instant: float | None) -> float:
    """Return the end of a row; one that lasts ends at infinity."""
    return math.inf if instant is None else instant


def written(instant_s: float) -> float | None:
    """Return an instant as rows have it."""
    return round(instant_s, 3) if math.isfinite(instant_s) else None


def fault_of(row: Row) -> InjectedFault:
    """Return the fault of a row of the table ``faults``, or of ``fault_row``."""
    to_s = end_of(row.get("ended"))
    if math.isfinite(to_s):  # a row ends only once the healing is complete
        to_s = min(to_s, end_of(row.get("ends")))
    planes = tuple(row.get("planes", ()))
    due_s = math.inf if row.get("to_the_end") else end_of(row.get("ends"))
    targets = tuple(row["targets"])
    return InjectedFault(row["kind"], targets, row["began"], to_s, planes, due_s=due_s)


def fault_row(fault: InjectedFault) -> Row:
    """Return the label of a fault. It has no end, so that it is the same at any time."""
    return {"kind": fault.kind, "targets": list(fault.targets), "began": fault.from_s}


def count_of(counts: Counts, *states: VmDisplayState) -> int:
    return int(sum(counts[1 + state] for state in states))


def launch_end_s(rows: Sequence[Counts]) -> float:
    """Return the first instant at which VMs run and none starts, or at which one has failed."""
    state = VmDisplayState
    for row in rows:
        booted = count_of(row, state.RUNS) and not count_of(row, state.WAITS, state.BOOTS)
        if booted or count_of(row, state.SILENT, state.FROZEN, state.ABANDONED, state.UNREACHABLE):
            return row[0]
    return math.inf
