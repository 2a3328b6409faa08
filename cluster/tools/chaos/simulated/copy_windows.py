"""Times of an experiment in which clients write entries that a restart from a copy would lose."""

from __future__ import annotations

import math
from collections.abc import Iterable

from fusion.chaos.experiment.evidence import Run
from fusion.spec import Datacenter
from fusion.storage.local_copies import Replicas, last_turn_s

#: Heartbeat intervals by which a window begins before its copy.
_LEAD = 3.0


class CopyWindows:
    """Each window lasts from the last copy before a fault or an order until a lease after it.

    Skipped and elided requests write no entries, so a shortcut there would hide their loss. A host
    that is cut off can go on writing for as long as its lease. Instants are those of the world.
    """

    def __init__(self, datacenter: Datacenter, changes_s: Iterable[float]) -> None:
        replicas = Replicas(datacenter)
        asked = {client.vm for client in datacenter.clients}
        specs = (vm.spec for vm in datacenter.vms if replicas and vm.spec.name in asked)
        intervals_s = {replicas.interval_s(spec) for spec in specs} - {0.0}
        lead_s = _LEAD * datacenter.heartbeat_interval_s
        self._windows = sorted(
            (last_turn_s(at_s - lead_s, every_s) - lead_s, at_s + datacenter.lease_s)
            for at_s in changes_s
            for every_s in intervals_s
        )

    def next_s(self, now_s: float) -> float:
        """Return the time until the next window; 0 within one, and infinite after the last."""
        to_come = (from_s for from_s, to_s in self._windows if now_s < to_s)
        return max(min(to_come, default=math.inf) - now_s, 0.0)

    def cover_losses(self, run: Run, exact_until_s: float) -> bool:
        """Return whether all writes that ``run`` lost lie in windows, or before ``exact_until_s``.

        They do not if a copy was older than its interval, or if a VM ended long after a fault.
        """
        asked = {client.vm for client in run.clients}
        for restart in (each for each in run.from_local_copies if each.vm in asked):
            lost_to_s = restart.ended_s
            lost_from_s = -math.inf if restart.age_s is None else lost_to_s - restart.age_s
            covered_s = max(run.began_s + lost_from_s, exact_until_s)
            for from_s, to_s in self._windows:
                if from_s <= covered_s:
                    covered_s = max(covered_s, to_s)
            if covered_s < run.began_s + lost_to_s:
                return False
        return True
