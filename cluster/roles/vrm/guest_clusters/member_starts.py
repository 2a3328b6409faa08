"""Guest clusters, as the launch and a resume see them through ``core.guest_clusters``."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from cluster.roles.vrm.guest_clusters.alarms import ClusterAlarms
from cluster.roles.vrm.guest_clusters.volumes import ClusterVolumes
from cluster.roles.vrm.interfaces.guest_clusters import GuestClusters
from cluster.roles.vrm.inventory.records import Vm


@dataclass(frozen=True)
class MemberStarts(GuestClusters):
    volumes: ClusterVolumes
    alarms: ClusterAlarms

    async def attach_volumes(self, vms: Sequence[Vm]) -> Mapping[int, str]:
        return await self.volumes.attach(vms)

    async def wait_until_active(self, vm: Vm) -> None:
        await self.alarms.wait_until_active(vm)
