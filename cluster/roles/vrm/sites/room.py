"""Room on the hosts of this site for the VMs of a group."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.vms.starter import StartFailure, VmStarter
from fusion.policy.placement import POLICIES, place_all


@dataclass(eq=False)
class GroupRoom:
    """Places VMs without starting them."""

    starter: VmStarter

    def lacking(self, vms: Sequence[Vm]) -> list[StartFailure]:
        """Return those of ``vms`` that could not start now, after the ones before them.

        While there are hosts on standby, only a start finds that out.
        """
        core, placer = self.starter.core, self.starter.placer
        standby = core.hooks.standby_hosts()
        if standby is not None and standby.available().any():
            return []
        why = self.starter.admission.refuse(vms)
        hosts = placer.snapshot(placer.kept_back())
        for cluster in core.inventory.clusters.values():
            ours = [vm for vm in vms if vm.spec.cluster == cluster.name and vm.number not in why]
            requests = [placer.request_of(vm.spec) for vm in ours]
            decisions = place_all(requests, hosts, POLICIES[cluster.placement]) if ours else ()
            for vm, decision in zip(ours, decisions, strict=True):
                if decision.host is None:
                    why[vm.number] = decision.why
        return [StartFailure(vm, why[vm.number]) for vm in vms if vm.number in why]
