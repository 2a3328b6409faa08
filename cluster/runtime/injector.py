"""Interface for injecting faults, common to the live and the simulated world."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, replace
from typing import Protocol

from fusion.chaos.faults.parameters import LinkFault
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.spans import FaultSpan

#: Limit of the peers that a message names.
MOST_PEERS = 3


@dataclass(frozen=True, slots=True)
class Health:
    """Health of a fault. ``acting``: an effect is measured; ``detail`` describes it, or the reason
    why there is none. ``missed`` are the targets without an effect so far. It ``has_ended`` if
    something other than its owner has ended it, and ``leaves_links_intact`` if ``detail`` names
    some.
    """

    acting: bool
    detail: str = ""
    missed: tuple[str, ...] = ()
    has_ended: bool = False
    leaves_links_intact: bool = False


def health_of(fault: Fault, affected: Collection[str], why: str) -> Health:
    """Return the health of ``fault``, which has ``affected`` some of its targets; ``why`` is the
    reason for the others.
    """
    missed = tuple(target for target in fault.targets if target not in affected)
    if len(missed) == len(fault.targets):
        return Health(False, f"{', '.join(missed)} {why}", missed)
    hit = ", ".join(target for target in fault.targets if target in affected)
    but = f", but {', '.join(missed)} {why}" if missed else ""
    return Health(True, f"{fault.kind} on {hit}{but}", missed)


def effect_of(fault: Fault) -> str:
    """Return the text of ``fault``; many peers are shown as their number."""
    what, parameters = f"{fault.kind} on {', '.join(fault.targets)}", fault.parameters
    if parameters is None:
        return what
    if not isinstance(parameters, LinkFault):
        return f"{what} {parameters}".rstrip()
    if len(parameters.peers) > MOST_PEERS:
        parameters = replace(parameters, peers=(f"{len(parameters.peers)} others",))
    return f"{what} {LinkFault.__str__(parameters)}"


#: Reason why a fault has no effect on a VM.
NO_WORKING_GUEST = "has no working guest"

#: Reason why a fault of ports has no effect on a VM.
OLD_PORTS = "has no ports, or its host hasn't received the port change"

#: Reasons why a fault of links has no effect on a party, and why a node is not lost entirely.
NO_LINK = "has no link to these peers: it was removed, or runs in the same process"
KEEPS_DISK = "keeps its disk, because no other node has all records"


#: Health of a fault that has taken management down in place of its usual effect.
MANAGEMENT_IS_DOWN = Health(True, "management is down, but HA still works")
MANAGEMENT_IS_UP = "still accepts changes"


def other_ends(fault: Fault, party: str) -> tuple[str, ...]:
    """Return the parties to which a fault of links impairs the links of ``party``."""
    assert isinstance(fault.parameters, LinkFault)
    targets, peers = fault.targets, fault.parameters.peers
    return (*(peers if party in targets else ()), *(targets if party in peers else ()))


class Injector(Protocol):
    """Starts and ends faults. Of the times of a fault only ``lasts_s`` is used: parties that can
    end it themselves do so soon after, if it is not healed.
    """

    async def inject(self, fault: Fault) -> str:
        """Start ``fault`` on its targets, and return its name.

        Raises ``FusionError`` if that is impossible; then it leaves no effect.
        """
        ...

    async def heal(self, name: str) -> None:
        """End the fault called ``name``; return when it has ended.

        Raises ``FusionError`` with the reason of a failure.
        """
        ...

    async def health(self, name: str) -> Health:
        """Return the health of the active fault called ``name``."""
        ...

    def spans(self) -> Sequence[FaultSpan]:
        """Return the active faults and the recent ones, whoever has started them."""
        ...
