"""Recorded faults of the network, applied by a process to its own links."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import islice

from cluster.live.network.affected_parties import affected_parties
from cluster.live.network.links import ProcessLinks
from cluster.live.network.reachability import RecordedReachability
from cluster.live.run.cabling import Cabling
from cluster.live.run.fault_registry import WrittenFault
from cluster.live.timing.clock import LiveClock
from cluster.runtime.clock import Timer
from cluster.runtime.hooks import Event
from fusion.chaos.faults.schedule import Fault

#: Shortest wall time between two updates of flapping links, since clocks differ slightly.
LEAST_TURN_S = 0.001


class LinkFaults:
    """Keeps the links of one process as ``reachability`` has them.

    A node of a pair has two sets of ``links``: its own, and those of the role that it runs.
    """

    def __init__(
        self,
        reachability: RecordedReachability,
        links: Sequence[ProcessLinks],
        clock: LiveClock,
        cabling: Cabling | None = None,
    ) -> None:
        self.reachability = reachability
        self._links = links
        self._clock = clock
        self._cabling = cabling
        self._in_force: Sequence[WrittenFault] = ()
        self._turn: Timer | None = None
        #: Called after each change of ``reachability``.
        self.changed = Event[[]]()

    def apply(self, in_force: Sequence[WrittenFault]) -> list[WrittenFault]:
        """Apply the active faults, and return the faults of links that affect this process."""
        self._in_force = in_force
        self._update()
        return [each for each in in_force if self._affects_process(each)]

    def _update(self) -> None:
        now_s = self._clock.now()
        if self.reachability.update(self._in_force, now_s):
            faults = [it for it in self.reachability.link_faults if not self._is_by_cable(it)]
            for links in self._links:
                links.apply(faults)
            self.changed()
        self._schedule_turn(now_s)

    def _schedule_turn(self, now_s: float) -> None:
        """Update again at the next turn of a fault, which may precede the next poll."""
        if self._turn is not None:
            self._turn.cancel()
            self._turn = None
        turns_s = [
            each.fault.at_s + after_s
            for each in self._in_force
            for after_s in islice(each.fault.turns_s(now_s - each.fault.at_s), 1)
        ]
        if turns_s:
            left_s = min(turns_s) - self._clock.now()
            soon_s = max(left_s, LEAST_TURN_S * self._clock.speed)
            self._turn = self._clock.call_later(soon_s, self._update)

    def _is_by_cable(self, fault: Fault) -> bool:
        """Return whether the launcher applies ``fault``, by taking a real link down."""
        return self._cabling is not None and bool(self._cabling.isolated_by(fault))

    def _affects_process(self, written: WrittenFault) -> bool:
        if not written.fault.kind.spec.of_links or written.of_management:
            return False
        parties = affected_parties(written.fault, self.reachability.topology.read())
        return any(links.own_names & parties for links in self._links)
