"""Answers that the users of services get at one instant after another."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from fusion.availability.services.spec import ServiceGroup, ServiceSpec, in_order

#: Instant at which each VM fell silent, by its name and by the traffic over which it is asked; that
#: is empty for clients. VMs that answer are missing.
SilentSince = Mapping[tuple[str, str], float]


@dataclass(frozen=True, slots=True)
class Answered:
    """Share of the users of a service that have an answer.

    ``reason`` is the group because of which others have none, and ``missing`` a group that is
    wanted only: without it, the service is degraded.
    """

    share: float = 1.0
    reason: str = ""
    missing: str = ""

    @property
    def degraded(self) -> bool:
        return self.share > 0.0 and bool(self.missing)


class ServiceAnswers:
    """Services over time. It remembers which VMs lead, so instants have to follow each other."""

    def __init__(
        self, services: Sequence[ServiceSpec], leaders: Mapping[ServiceGroup, str] | None = None
    ) -> None:
        self._services = in_order(services)
        self.leaders: dict[ServiceGroup, str] = dict(leaders or {})

    def at(self, at_s: float, silent: SilentSince) -> dict[str, Answered]:
        """Return the answers of each service at ``at_s``."""
        found: dict[str, Answered] = {}
        for service in self._services:
            share, worst, reason = 1.0, 1.0, ""
            for group in service.needs:
                one = self._share(group, at_s, silent, found)
                share *= one  # each tier picks its member independently
                if one < worst:
                    worst, reason = one, str(group)
            missing = [
                str(group)
                for group in service.wants
                if self._share(group, at_s, silent, found) < 1.0
            ]
            found[service.name] = Answered(share, reason, missing[0] if missing else "")
        return found

    def _share(
        self,
        group: ServiceGroup,
        at_s: float,
        silent: SilentSince,
        found: Mapping[str, Answered],
    ) -> float:
        """Return the share of those who need ``group`` that have an answer."""
        if group.service:
            return found[group.service].share
        since_s = {vm: silent[vm, group.over] for vm in group.vms if (vm, group.over) in silent}
        up = len(group.vms) - len(since_s)
        asked = [vm for vm, began_s in since_s.items() if at_s < began_s + group.takeover_s]
        if group.led:
            leader = self.leaders.get(group)
            if up and (leader is None or (leader in since_s and leader not in asked)):
                # It keeps the lead when others return.
                leader = next(vm for vm in group.vms if vm not in since_s)
                self.leaders[group] = leader
            return float(up >= group.least and leader not in since_s)
        return up / (up + len(asked)) if up >= group.least else 0.0
