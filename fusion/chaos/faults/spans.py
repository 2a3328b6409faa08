"""Faults that have begun, with their instants."""

from __future__ import annotations

from dataclasses import dataclass

from fusion.chaos.faults.schedule import Fault


@dataclass(slots=True)
class FaultSpan:
    """A fault from its beginning. ``ends_s`` is the planned end, and ``ended_s`` the real one."""

    fault: Fault
    began_s: float
    ends_s: float | None = None
    ended_s: float | None = None
