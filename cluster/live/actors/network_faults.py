"""Recorded faults of the distributed switch and its links, applied by processes to themselves."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from functools import cached_property
from typing import Protocol

from cluster.live.run.fault_registry import WrittenFault
from cluster.runtime.clock import Clock
from cluster.runtime.parties import ARBITER, GATEWAY, VRM
from fusion.chaos.faults.guests import StruckTargets
from fusion.chaos.faults.kinds import FaultKind, FaultSort
from fusion.chaos.faults.ports import PortMistake, port_mistakes
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.shared_planes import plane_cuts
from fusion.chaos.faults.uplinks import (
    LinkState,
    Uplink,
    link_state,
    struck_hosts,
    uplinks_of,
)
from fusion.networks.switching.config import Wiring
from fusion.spec import PresentDatacenter

#: Prefix of faults that are not recorded, but follow from recorded ones.
_DERIVED = "derived-"


class RecordedLinks:
    """State of all uplinks and physical switches under the recorded faults.

    ``load`` returns the datacenter, which is read at each new fault of this sort.
    """

    def __init__(self, load: Callable[[], PresentDatacenter], clock: Clock) -> None:
        self._load = load
        self._clock = clock
        self._seen: set[Fault] = set()

    def state(self, in_force: Sequence[WrittenFault]) -> LinkState:
        """Return the state of the links under the active faults."""
        ours = [each for each in in_force if each.fault.kind.spec.sort is FaultSort.UPLINK]
        if not ours:
            return LinkState()
        self._notice([each.fault for each in ours])
        network, now_s = self._datacenter.network, self._clock.now()
        faults = ((each.fault, now_s - each.fault.at_s) for each in ours)
        wiring = Wiring() if network is None else network.wiring
        return link_state(faults, self._uplinks, wiring)

    def plane_cuts(self, in_force: Sequence[WrittenFault]) -> list[WrittenFault]:
        """Return the faults of links that follow from failed network cards."""
        state = self.state(in_force)
        if state == LinkState():
            return []
        cuts = plane_cuts(self._datacenter, self._others, state)
        return [
            WrittenFault(f"{_DERIVED}{k}", Fault(FaultKind.PARTITION, 0.0, 0.0, hosts, cut), None)
            for k, (hosts, cut) in enumerate(cuts)
        ]

    def struck_hosts(self, fault: Fault) -> frozenset[str]:
        """Return the hosts that ``fault`` strikes."""
        self._notice([fault])
        return struck_hosts(fault, self._uplinks)

    def _notice(self, faults: Sequence[Fault]) -> None:
        """Have the datacenter read again for a new fault, since its hosts may have changed."""
        if not self._seen.issuperset(faults):
            self._seen.update(faults)
            for cached in ("_datacenter", "_uplinks"):
                vars(self).pop(cached, None)

    @cached_property
    def _datacenter(self) -> PresentDatacenter:
        return self._load()

    @cached_property
    def _uplinks(self) -> dict[str, Uplink]:
        return uplinks_of(self._datacenter)

    @cached_property
    def _others(self) -> tuple[str, ...]:
        datacenter = self._datacenter
        gateway = (GATEWAY,) if datacenter.clients else ()
        return (VRM, ARBITER, *(array.name for array in datacenter.arrays), *gateway)


def is_recorded(written: WrittenFault) -> bool:
    """Return whether a fault is in the fault registry, and does not just follow from others."""
    return not written.name.startswith(_DERIVED)


class LinkController(Protocol):
    """Links of the hosts of a process, as the agent offers them."""

    def apply(self, state: LinkState) -> None: ...


class UplinkFaults:
    """Applies recorded faults to the links of the hosts of one process."""

    def __init__(
        self, links: LinkController, recorded: RecordedLinks, hosts: Collection[str]
    ) -> None:
        self._links = links
        self._recorded = recorded
        self._hosts = frozenset(hosts)
        self._state = LinkState()

    def apply(self, in_force: Sequence[WrittenFault]) -> list[WrittenFault]:
        """Apply the active faults; return those that strike hosts here."""
        state = self._recorded.state(in_force)
        if state != self._state:
            self._links.apply(state)
            self._state = state
        ours = [each for each in in_force if each.fault.kind.spec.sort is FaultSort.UPLINK]
        return [each for each in ours if self._hosts & self._recorded.struck_hosts(each.fault)]


class PortSettings(Protocol):
    """Mistakes at the ports of VMs, as the VRM offers them."""

    def replace(self, mistakes: Mapping[str, PortMistake]) -> None: ...

    def strikes(self, vm: str) -> bool: ...


class PortFaults:
    """Has the VRM store the mistakes of recorded faults; ``settings`` returns ``None`` until it
    serves.
    """

    def __init__(self, settings: Callable[[], PortSettings | None], marks: StruckTargets) -> None:
        self._settings = settings
        self._marks = marks

    def apply(self, in_force: Sequence[WrittenFault]) -> list[WrittenFault]:
        """Replace all mistakes by those of the active faults; return the faults."""
        settings = self._settings()
        if settings is None:
            return []
        ours = [each for each in in_force if each.fault.kind.spec.sort is FaultSort.PORT]
        settings.replace(port_mistakes(each.fault for each in ours))
        for each in ours:
            struck = self._marks.struck(each.name)
            for vm in each.fault.targets:
                if vm not in struck and settings.strikes(vm):
                    self._marks.strike(each.name, vm)
        return ours
