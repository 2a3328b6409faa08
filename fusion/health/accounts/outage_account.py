"""The account of a service or a VM: its downtime, divided into phases with one cause each."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import StrEnum
from typing import TYPE_CHECKING

from fusion.health.accounts.causes import WaitCause, is_outage
from fusion.health.accounts.waits import Wait

if TYPE_CHECKING:
    from fusion.health.faults import InjectedFault


class AccountKind(StrEnum):
    SERVICE = "service"
    VM = "vm"  # or a guest cluster or a probe, which clients name in place of a VM


@dataclass(frozen=True, slots=True, kw_only=True)
class Phase:
    """Part of an outage in which one wait kept the service from returning."""

    wait: Wait
    from_s: float
    to_s: float
    #: Its length, weighted with the share of the users without answers.
    lost_s: float
    #: The missing need, as ``str(ServiceGroup)``; empty in the account of a VM.
    need: str = ""
    #: Other services through which that need is missed. The last one has the need.
    via: tuple[str, ...] = ()
    #: VMs of the need that did not answer.
    silent: tuple[str, ...] = ()
    #: Whether a longer wait began meanwhile, so that the key of its cause did not set its length.
    is_overtaken: bool = False
    #: The likeliest fault, where faults are known. It is only a label.
    fault: InjectedFault | None = None
    #: The order of an experiment that has stopped or rebooted its VM, with its instant.
    order: str = ""

    @property
    def cause(self) -> WaitCause:
        return self.wait.cause

    @property
    def vm(self) -> str:
        """The VM for which the need waited; empty for a split."""
        return self.wait.vm

    def since(self, at_s: float) -> Phase:
        """Return its part from ``at_s`` on. It has to end after that."""
        if at_s <= self.from_s:
            return self
        share = self.lost_s / (self.to_s - self.from_s)
        return replace(self, from_s=at_s, lost_s=share * (self.to_s - at_s))


@dataclass(frozen=True, slots=True)
class OutageAccount:
    """All downtime of a service or a VM in a period. The ``lost_s`` of its phases add up to it."""

    kind: AccountKind
    name: str
    #: In the order of time.
    phases: tuple[Phase, ...] = ()
    #: Waits that have to end before it returns, the decisive one first; empty if it is not down.
    awaited: tuple[Wait, ...] = ()
    #: End of the faults behind those that have no timer. It is infinite if they need a repair or
    #: an operator, and None if that is unknown.
    healed_s: float | None = math.inf

    @property
    def lost_s(self) -> float:
        return sum((phase.lost_s for phase in self.phases), 0.0)

    @property
    def unexplained_s(self) -> float:
        return sum((it.lost_s for it in self.phases if it.cause is WaitCause.NO_ANSWER), 0.0)

    @property
    def is_open(self) -> bool:
        return bool(self.awaited)

    @property
    def is_at_rest(self) -> bool:
        """Whether it ends with a VM that isn't meant to be running. Only its clients miss it."""
        return self.kind is AccountKind.VM and not is_outage(self.phases[-1].cause)

    @property
    def returns_s(self) -> float:
        """Expected end of its open outage; infinite if it has none, or if no timer ends it."""
        return expected_return_s(self.awaited)

    def since(self, at_s: float) -> OutageAccount:
        """Return its part from ``at_s`` on."""
        return replace(self, phases=tuple(it.since(at_s) for it in self.phases if it.to_s > at_s))

    def outages(self) -> list[OutageAccount]:
        """Return an account for each uninterrupted outage, the oldest first."""
        groups: list[list[Phase]] = []
        for phase in self.phases:
            if not groups or groups[-1][-1].to_s < phase.from_s:
                groups.append([])
            groups[-1].append(phase)
        return [
            replace(self, phases=tuple(own), awaited=self.awaited if own is groups[-1] else ())
            for own in groups
        ]


def expected_return_s(awaited: Sequence[Wait]) -> float:
    """Return the instant at which a VM with these open waits should work again."""
    return max((wait.returns_s for wait in awaited), default=math.inf)
