"""Troubles of hosts and real programs, which a verdict on health counts."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from enum import StrEnum


class HostTrouble(StrEnum):
    """Reason why a host does not report. Only a dead one is known to have stopped."""

    DEAD = "dead"
    SILENT = "silent"
    CUT_OFF = "cut off"  # from the VRM; storage still gets its heartbeats

    @property
    def label(self) -> str:
        """Its words in a sentence."""
        return "not responding" if self is HostTrouble.SILENT else self.value


@dataclass(frozen=True, slots=True, kw_only=True)
class ProgramTroubles:
    """Real programs that do not serve although their VMs run, by the names of these VMs."""

    failing_probes: Sequence[str] = ()
    ended: Sequence[str] = ()
    starting: Sequence[str] = ()  # which is no problem
    supervisor_answers: bool = True
