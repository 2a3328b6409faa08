"""Silences of VMs towards others that send them requests, as hosts report them."""

from __future__ import annotations

import math
from collections.abc import Sequence

from cluster.roles.vrm.networks.traffic import TrafficResults
from fusion.availability.services.present import Silences
from fusion.availability.services.spec import ServiceSpec
from fusion.chaos.experiment.silences import Asker, common, sender_of


class RequestSilences:
    """Reads the results of the traffic over which services count their VMs."""

    def __init__(
        self,
        results: TrafficResults,
        services: Sequence[ServiceSpec],
        interval_s: float,
        started_s: float,
    ) -> None:
        """``started_s`` is the start of this VRM."""
        self._started_s = started_s
        asked = {
            (vm, group.over)
            for service in services
            for group in service.groups
            for vm in group.vms
            if group.over
        }
        self._results = results
        self._pairs = {
            number: request
            for number, request in enumerate(results.traffic.requests)
            if (request.receiver, request.traffic) in asked
        }
        usual_s = (each.every_s + each.time_limit_s for each in self._pairs.values())
        #: A silence is known at most this long after it began.
        self.delay_s = max(usual_s, default=0.0) + interval_s

    async def read(self, clients: Silences, after_s: float) -> Silences:
        """Return the silences of VMs towards others that ended after ``after_s``, or last.

        ``clients`` has those towards clients. While none of the others works, only clients show
        whether a VM answers.
        """
        await self._results.update(request.sender for request in self._pairs.values())
        askers: dict[tuple[str, str], list[Asker]] = {}
        for number, request in self._pairs.items():
            away = clients.get((request.sender, ""), ())
            # Without a known answer, clients decide about the time before the start of this VRM.
            since_s = self._started_s
            asker = Asker([(since_s, math.inf)], [(-math.inf, since_s), *away])
            if self._results.totals.has_answers(number):
                gaps = [gap for gap in self._results.totals.gaps(number) if gap[1] > after_s]
                asker = sender_of(gaps, request.every_s, away)
            askers.setdefault((request.receiver, request.traffic), []).append(asker)
        return {key: common(found, clients.get((key[0], ""), ())) for key, found in askers.items()}
