"""The fate of one VM that was down."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum


class FateKind(StrEnum):
    """State of a VM that has had downtime. JSON has these values."""

    STILL_DOWN = "still-down"
    RESTARTED = "restarted"  # it has returned after a boot
    CONTINUED = "continued"  # it has returned with its memory
    PAUSED = "paused"  # only for a migration or a snapshot


class Until(StrEnum):
    """End of an outage that outlasts a trial of a survey. JSON has these values."""

    REPAIR = "repair"
    REBUILD = "rebuild"  # or the repair, if that comes first
    OPERATOR = "operator"  # after the repair
    NEVER = "never"


@dataclass(frozen=True, slots=True)
class VmFate:
    """Downtime of a VM up to an instant. ``longest_s`` is its longest uninterrupted part."""

    vm: str
    kind: FateKind
    downtime_s: float
    longest_s: float
    #: Words on why it is still down.
    reason: str = ""
    #: Only surveys know it, since they repair what has failed.
    until: Until | None = None

    @property
    def is_down(self) -> bool:
        return self.kind is FateKind.STILL_DOWN

    @property
    def has_returned(self) -> bool:
        return self.kind in (FateKind.RESTARTED, FateKind.CONTINUED)
