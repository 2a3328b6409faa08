"""Second site and groups of the datacenter file."""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass
from fnmatch import fnmatchcase

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.sites.group_log import GroupLog
from cluster.roles.vrm.sites.partner import Partner
from cluster.roles.vrm.sites.protection import PROTECT, GroupProtection
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.vms.deployment import KIND as DEPLOY
from cluster.rpc.v1 import sites_pb2 as pb
from fusion.availability.sites import SecondSite, SiteGroup
from fusion.errors import FusionError
from fusion.spec import LaunchedDatacenter

#: Heartbeats between two attempts.
PAUSE = 2


@dataclass(eq=False)
class SiteLaunch:
    """Pairs both sites and protects the groups, each once: operators may change that later."""

    core: Core
    datacenter: LaunchedDatacenter
    _: KW_ONLY
    log: GroupLog
    partner: Partner
    protection: GroupProtection

    async def run(self, site: SecondSite) -> None:
        """Return when everything that the file states has been done."""
        while not self._has("paired"):
            await self._pair(site)
        left, reasons = list(self.datacenter.site_groups), dict[str, str]()
        while left := [group for group in left if not self._has(f"protected {group.name}")]:
            await self.core.clock.sleep(self.core.interval_s)
            for group in filter(self._is_deployed, left):
                try:
                    await self._protect(group)
                except FusionError as failure:
                    if reasons.get(group.name) != str(failure):
                        reasons[group.name] = str(failure)
                        text = f"group {group.name} is not protected yet: {failure}"
                        self.core.events.emit(Severity.WARNING, PROTECT, text, about=group.name)
                    await self.core.clock.sleep(PAUSE * self.core.interval_s)

    async def _pair(self, site: SecondSite) -> None:
        bandwidth_bps = site.line.copy_bps
        if self.log.other is None:
            self.protection.pair(site.datacenter.name, "", bandwidth_bps)
        try:
            request = pb.PairSiteRequest(site=self.partner.here, bandwidth_bps=bandwidth_bps)
            await self.partner.pair(request)
        except FusionError:
            await self.core.clock.sleep(self.core.interval_s)
        else:
            self._note("paired")

    async def _protect(self, group: SiteGroup) -> None:
        begun = f"protecting {group.name}"
        if not self._has(begun):
            reply = await self.partner.compare(pb.CompareSeatsRequest(site=self.partner.here))
            # Copies from before a new launch of this site must not be replaced by empty VMs.
            if all(each.group != group.name for each in reply.seats):
                self._note(begun)
        if self._has(begun) and self.log.find(group.name) is None:
            await self.protection.protect(
                pb.ProtectGroupRequest(
                    group=group.name,
                    vms=group.vms,
                    interval_s=group.every_s,
                    order=group.order,
                    port_groups=[pb.PortGroupPair(here=a, there=b) for a, b in group.port_groups],
                )
            )
        self._note(f"protected {group.name}")

    def _is_deployed(self, group: SiteGroup) -> bool:
        """Return whether all VMs of a group were created and started, as far as possible."""
        needed = {
            vm.group
            for vm in self.datacenter.vms
            if any(fnmatchcase(vm.spec.name, pattern) for pattern in group.vms)
        }
        busy = {task.entity for task in self.core.tasks.under_way() if task.kind == DEPLOY}
        return needed.isdisjoint(busy) and all(map(self.core.inventory.tables.is_deployed, needed))

    def _has(self, step: str) -> bool:
        return bool(self.core.store.read("SELECT 1 FROM meta WHERE key = ?", (f"site {step}",)))

    def _note(self, step: str) -> None:
        self.core.store.raise_counter(f"site {step}")
