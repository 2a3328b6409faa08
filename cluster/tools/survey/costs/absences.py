"""Time for which a dead part is still missing after its repair, so that others can die with it."""

from __future__ import annotations

from cluster.tools.survey.analysis.failures import Failure
from cluster.tools.survey.analysis.harm import OPERATOR_S
from cluster.tools.survey.analysis.impact import ImpactModel, Room
from fusion.policy.availability.restart_plan import Starter, restart_plans


class Absences:
    """Boots of hosts, and starts of the VMs that wait for them; all end within ``restart_s``."""

    def __init__(self, impact: ImpactModel, room: Room, restart_s: float) -> None:
        self._impact, self._room = impact, room
        #: Time after a repair until an operator has started a VM that nothing else starts.
        self._operator_s = restart_s + OPERATOR_S
        self._boots_s = {host.name: host.boot_s for host in impact.datacenter.hosts}
        self._plans = restart_plans(impact.datacenter, placement=room.placement)
        #: Cache of ``_returns_s``.
        self._known: dict[Failure, dict[str, float]] = {}

    def after_repair_s(self, death: Failure, service: str | None = None) -> float:
        """Return the time until the hosts of ``death`` are back with the VMs of ``service``, or
        with all their VMs.
        """
        if death not in self._known:
            self._known[death] = self._returns_s(death)
        returns_s = self._known[death]
        vms = self._impact.dependencies.vms_of(service) if service and returns_s else returns_s
        boots_s = [self._boots_s[host] for host in self._impact.hosts_of(death)]
        if death.kind.spec.kills_server:
            arrays = self._impact.datacenter.arrays
            boots_s += (it.boot_s for it in arrays if death.part.name in (it.name, *it.nodes))
        return max((*boots_s, *(returns_s.get(vm, 0.0) for vm in vms)), default=0.0)

    def _returns_s(self, death: Failure) -> dict[str, float]:
        """Return the VMs that are not restarted elsewhere, each with its time after the repair."""
        hosts, found = self._impact.hosts_of(death), {}
        homeless = self._room.homeless(hosts)
        for vm in self._room.vms_on(hosts):
            plan = self._plans[vm]
            if plan.starter is Starter.OPERATOR:
                found[vm] = self._operator_s
            elif plan.starter is Starter.HOST:
                found[vm] = plan.lasts_s()
            elif vm in homeless:  # it was fenced long ago, and only lacks a host
                found[vm] = self._boots_s[self._room.placement[vm]] + plan.boot_s
        return found
