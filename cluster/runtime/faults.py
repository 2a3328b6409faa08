"""Interface by which operators start and heal faults, whichever world has the datacenter."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Protocol

from cluster.runtime.injector import Health
from fusion.chaos.faults.kinds import FaultKind, PartyRole
from fusion.chaos.faults.reached import Reach
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.spans import FaultSpan


@dataclass(frozen=True, slots=True)
class StartedFault:
    """A fault that began ``age_s`` ago, and ends in ``left_s``.

    ``owner_pid`` is the process that will heal it, if that is on this machine. Repetitions of its
    start have its ``request``.
    """

    name: str
    fault: Fault
    age_s: float = 0.0
    left_s: float = math.inf
    owner_pid: int | None = None
    request: str = ""
    health: Health = Health(False)  # noqa: RUF009 - it is frozen


@dataclass(frozen=True, slots=True)
class HealResult:
    """Result of healing a fault; ``failure`` is the reason of a failure, or empty."""

    name: str
    fault: Fault
    failure: str = ""


@dataclass(frozen=True, slots=True)
class Offer:
    """Kinds that are possible in a datacenter, and the names of its parties."""

    kinds: tuple[FaultKind, ...]
    names: Mapping[PartyRole, tuple[str, ...]]


class FaultControl(Protocol):
    """Starts, lists and ends faults, also while the VRM is dead. Methods raise ``FusionError``.

    Targets and peers of a ``wanted`` fault are names or patterns.
    """

    async def offer(self) -> Offer: ...

    async def plan(self, wanted: Fault) -> Fault:
        """Return ``wanted`` with the names that it matches. Nothing begins."""

    async def reach(self, wanted: Fault) -> Reach:
        """Return whom ``wanted`` would hit now; without the VRM, by its last answer."""

    async def start(self, wanted: Fault, request: str = "") -> StartedFault:
        """Begin ``wanted``, unless ``request`` has begun it before; return its first effect.

        One with a duration ends by itself. After an error, nothing is left of it.
        """

    async def under_way(self, *, examined: bool = True, only: str = "") -> list[StartedFault]:
        """Return all active faults, or ``only`` that of one ID; ``examined``: with their health."""

    async def recent(self) -> Sequence[FaultSpan]:
        """Return the active faults, and the last ones that were healed."""

    async def wait(self, name: str) -> None:
        """Return when the duration of a fault that was started here is over, or it has ended."""

    async def end(self, name: str) -> None:
        """Return when the fault is healed. One that somebody else has ended is ignored."""

    async def end_left(self) -> list[HealResult]:
        """End the faults that processes left when they died."""

    async def close(self) -> None:
        """End the faults with a duration that nobody else would end."""
