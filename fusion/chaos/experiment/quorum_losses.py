"""Hosts that lost their quorum in a run, and those that their watchdogs reset."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from fusion.base.names import format_names
from fusion.chaos.experiment.evidence import ObservedEvent

#: Number of hosts that a clause names.
_NAMED = 3


@dataclass(frozen=True, slots=True)
class QuorumLosses:
    """Names of hosts. One that hangs is ``reset`` although it is not ``without_quorum``."""

    without_quorum: frozenset[str] = frozenset()
    reset: frozenset[str] = frozenset()

    @staticmethod
    def of(events: Sequence[ObservedEvent], until_s: float) -> QuorumLosses:
        def hosts(kind: str) -> frozenset[str]:
            found = (each for each in events if each.kind == kind and each.at_s <= until_s)
            return frozenset(each.host for each in found)

        return QuorumLosses(hosts("host.no-quorum"), hosts("host.watchdog-reset"))

    def __str__(self) -> str:
        lost, reset = self.without_quorum, self.reset
        clauses = (
            (lost & reset, "loses quorum and resets", "lose quorum and reset"),
            (lost - reset, "loses quorum", "lose quorum"),
            (reset - lost, "is reset by its watchdog", "are reset by their watchdogs"),
        )
        return "; ".join(
            f"{format_names(sorted(hosts), _NAMED)} {one if len(hosts) == 1 else several}"
            for hosts, one, several in clauses
            if hosts
        )
