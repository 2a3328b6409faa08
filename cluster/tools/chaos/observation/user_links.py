"""The links between hosts and users during a run. Users need no clients in the file."""

from __future__ import annotations

import math
from collections.abc import Callable, Sequence
from dataclasses import replace

from fusion.availability.services.silences import LONGEST_WAIT_S
from fusion.base.periods import Period
from fusion.chaos.faults.kinds import FaultMechanism, PartyRole
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.spans import FaultSpan
from fusion.chaos.splits.lanes import Lanes
from fusion.chaos.splits.reachability import Reachability
from fusion.spec import Datacenter

_OF_LINKS = (FaultMechanism.LINK, FaultMechanism.UPLINK)


class UserLinks:
    """Keeps the faults of links, of which a live datacenter lists only the recent ones."""

    def __init__(
        self, spans: Callable[[], Sequence[FaultSpan]], present: Callable[[], Datacenter]
    ) -> None:
        self._spans = spans
        self._present = present
        self._known: dict[Fault, FaultSpan] = {}

    def read(self) -> None:
        for span in self._spans():
            if span.fault.kind.spec.mechanism in _OF_LINKS:
                # A live fault gets its real length when it is healed, and is still the same one.
                self._known[replace(span.dated, lasts_s=0.0)] = span

    def cut_hosts(self, zero_s: float, lasts_s: float) -> dict[str, list[Period]]:
        """Return when users could not reach each host, in a run that began at ``zero_s``."""
        self.read()
        spans = list(self._known.values())
        if not spans:
            return {}
        datacenter = self._present()
        changes_s = {at_s for span in spans for at_s in span.changes_s(zero_s, zero_s + lasts_s)}
        instants_s = sorted({zero_s, *changes_s})
        found: dict[str, list[Period]] = {}
        for from_s, to_s in zip(instants_s, [*instants_s[1:], math.inf], strict=True):
            # The turn of a flapping link is uncertain at its very instant.
            at_s = (from_s + min(to_s, zero_s + lasts_s)) / 2
            in_force = [span.dated for span in spans if span.lasts_at(at_s)]
            lanes = Reachability(datacenter, in_force, at_s).lanes_with_users()
            for host in datacenter.all_hosts if lanes else ():
                if _is_cut(host.name, lanes):
                    found.setdefault(host.name, []).append((from_s - zero_s, to_s - zero_s))
        return found


def _is_cut(host: str, lanes: Lanes) -> bool:
    """Return whether no request to ``host`` is answered within the time that users wait."""
    both_ways = lanes.both_ways(host, PartyRole.GATEWAY.value)
    loses_all = any(lane.is_cut or lane.loss >= 1 for lane in both_ways)
    return loses_all or sum(lane.latency_s for lane in both_ways) > LONGEST_WAIT_S
