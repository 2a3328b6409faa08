"""Volumes of guest clusters, which members get before their first start."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.vms.deployment import KIND as DEPLOY
from cluster.roles.vrm.volumes.sharing import SharedVolumes
from fusion.availability.guest_clusters.spec import GuestClusterSpec
from fusion.errors import FusionError, Refused


@dataclass(eq=False)
class ClusterVolumes:
    """Attaches the volumes during the deployment of members, which do not start before that."""

    core: Core
    clusters: Sequence[GuestClusterSpec]
    volumes: SharedVolumes

    async def attach(self, vms: Sequence[Vm]) -> dict[int, str]:
        """Give the members among ``vms`` their volume; return the reasons for failures."""
        named, refusals = {vm.name: vm for vm in vms}, dict[int, str]()
        for cluster in self.clusters:
            members = [named[name] for name in cluster.vms if name in named]
            try:
                if members:
                    await self.volumes.provide(cluster.name, cluster.volume, members)
            except FusionError as refusal:
                reason = f"it is missing the volume of guest cluster {cluster.name}: {refusal}"
                refusals |= {vm.number: reason for vm in members}
        return refusals

    def check_startable(self, vm: Vm) -> None:
        """Raise ``Refused`` while the deployment of a member has yet to attach its volume."""
        cluster = next((each for each in self.clusters if vm.name in each.vms), None)
        if cluster is None or any(volume.name == cluster.name for volume in vm.spec.volumes):
            return
        for task in self.core.tasks.under_way():
            if (task.kind, task.entity) == (DEPLOY, vm.group):
                raise Refused(
                    f"VM {vm.title} doesn't have the volume of guest cluster {cluster.name} yet; "
                    f"wait for task {task.id} ({task.kind})"
                )
