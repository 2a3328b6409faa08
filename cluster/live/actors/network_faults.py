"""Recorded faults of the distributed switch and its links, applied by processes to themselves."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from typing import Protocol

from cluster.live.network.reachability import RecordedReachability
from cluster.live.run.fault_registry import WrittenFault
from fusion.chaos.faults.guests import AffectedTargets
from fusion.chaos.faults.kinds import FaultMechanism
from fusion.chaos.faults.ports import PortMistake, port_mistakes
from fusion.chaos.faults.uplinks import LinkState, affected_hosts, uplinks_of


class LinkController(Protocol):
    """Links of the hosts of a process, as the agent offers them."""

    def apply(self, state: LinkState) -> None: ...


class UplinkFaults:
    """Applies recorded faults to the links of the hosts of one process.

    It follows the watch after the ``LinkFaults`` of the process, which update ``reachability``.
    """

    def __init__(
        self, links: LinkController, reachability: RecordedReachability, hosts: Collection[str]
    ) -> None:
        self._links = links
        self._reachability = reachability
        self._hosts = frozenset(hosts)
        self._state = LinkState()

    def apply(self, in_force: Sequence[WrittenFault]) -> list[WrittenFault]:
        """Apply the active faults; return those that affect hosts here."""
        state = self._reachability.uplinks
        if state != self._state:
            self._links.apply(state)
            self._state = state
        ours = [
            each for each in in_force if each.fault.kind.spec.mechanism is FaultMechanism.UPLINK
        ]
        if not ours:
            return []
        uplinks = uplinks_of(self._reachability.topology.read())
        return [each for each in ours if self._hosts & affected_hosts(each.fault, uplinks)]


class PortSettings(Protocol):
    """Mistakes at the ports of VMs, as the VRM offers them."""

    def replace(self, mistakes: Mapping[str, PortMistake]) -> None: ...

    def affects(self, vm: str) -> bool: ...


class PortFaults:
    """Has the VRM store the mistakes of recorded faults; ``settings`` returns ``None`` until it
    serves.
    """

    def __init__(self, settings: Callable[[], PortSettings | None], marks: AffectedTargets) -> None:
        self._settings = settings
        self._marks = marks

    def apply(self, in_force: Sequence[WrittenFault]) -> list[WrittenFault]:
        """Replace all mistakes by those of the active faults; return the faults."""
        settings = self._settings()
        if settings is None:
            return []
        ours = [each for each in in_force if each.fault.kind.spec.mechanism is FaultMechanism.PORT]
        settings.replace(port_mistakes(each.fault for each in ours))
        for each in ours:
            affected = self._marks.affected(each.name)
            for vm in each.fault.targets:
                if vm not in affected and settings.affects(vm):
                    self._marks.mark_affected(each.name, vm)
        return ours
