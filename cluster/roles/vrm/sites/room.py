"""Room on the hosts of this site for the VMs of a group."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass

from cluster.roles.vrm.agents.array_client import ArrayClient
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.vms.starter import StartFailure, VmStarter
from fusion.errors import FusionError
from fusion.policy.swap_room import take_swap_room


@dataclass(eq=False)
class GroupRoom:
    """Places VMs without starting them."""

    starter: VmStarter
    arrays: ArrayClient

    async def free_bytes(self) -> dict[str, int]:
        """Return the space that datastores have for swap files; silent arrays are left out."""
        free_bytes: dict[str, int] = {}
        clusters = self.starter.core.inventory.clusters.values()
        for array in self.arrays.specs if any(each.memory_overcommit for each in clusters) else ():
            with suppress(FusionError):
                for each in (await self.arrays.datastores(array)).datastores:
                    free_bytes[each.name] = each.capacity_bytes - each.allocated_bytes
        return free_bytes

    def hosts_to_power_on(self, vms: Sequence[Vm]) -> set[Host]:
        """Return the hosts on standby that a start of ``vms`` would need."""
        without_host = [*self.starter.placer.without_host(vms)]
        standby_hosts = self.starter.core.standby_hosts
        return set(standby_hosts.choose(without_host, {}).values()) if without_host else set()

    def lacking(
        self, vms: Sequence[Vm], *, after: Sequence[Vm] = (), free_bytes: Mapping[str, int] = {}
    ) -> list[StartFailure]:
        """Return the ``vms`` that could not start, each after the ones before it.

        The VMs ``after`` are about to start, and come first. The steps are those of a start:
        admission, the hosts in use, those on standby, and then the swap files.
        """
        core, placer, wanted = self.starter.core, self.starter.placer, [*after, *vms]
        why = self.starter.admission.refuse(wanted, with_standby=True)
        without_host = placer.without_host([vm for vm in wanted if vm.number not in why])
        woken = core.standby_hosts.choose([*without_host], {}) if without_host else {}
        why |= {vm.number: text for vm, text in without_host.items() if vm.number not in woken}
        left_bytes = dict(free_bytes)
        for vm in [vm for vm in wanted if vm.number not in why]:
            if text := take_swap_room(vm.spec, core.inventory.cluster(vm.spec.cluster), left_bytes):
                why[vm.number] = text
        return [StartFailure(vm, why[vm.number]) for vm in vms if vm.number in why]
