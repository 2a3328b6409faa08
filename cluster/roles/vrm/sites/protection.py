"""The pair of two sites, and the groups that they replicate."""

from __future__ import annotations

import math
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.site_replication.copies import GroupCopies
from cluster.roles.vrm.site_replication.outgoing import check_copyable
from cluster.roles.vrm.site_replication.peers import PeerSilent
from cluster.roles.vrm.sites.group_log import GroupLog, OtherSite, SiteGroup, is_stopped
from cluster.roles.vrm.sites.partner import Partner, SiteSilent
from cluster.roles.vrm.sites.replication import Replication
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.vms.program_check import check_no_program
from cluster.rpc.errors import MANAGEMENT_DOWN
from cluster.rpc.v1 import sites_pb2 as pb
from fusion.availability.sites import LineSpec
from fusion.base.reasons import ObstacleKind, blocked_by
from fusion.errors import InvalidInput, Refused
from fusion.networks.vm_cards import cards_of, group_of
from fusion.policy import sites as rules
from fusion.policy.site_groups import check_interval, members, start_steps
from fusion.policy.sites import GroupSeat, SiteRole, first_seat
from fusion.programs.data import NotWithProgram
from fusion.vms.rules import name_violations
from fusion.vms.states import VmState

#: Kinds of events.
PAIR, PROTECT = "site.pair", "site.protect"


@dataclass(eq=False)
class GroupProtection:
    """Pairs this site with another one, and adds and changes groups."""

    core: Core
    _: KW_ONLY
    log: GroupLog
    partner: Partner
    copies: GroupCopies
    replication: Replication

    def __post_init__(self) -> None:
        self._protecting = set[str]()  # names of groups for which the other site is asked
        hooks = self.core.hooks
        hooks.check_copy.follow(self._check_copy)
        hooks.copy_arrived.follow(self._note_copy)
        hooks.check_deletable.follow(self._check_deletable)
        hooks.check_standby.follow(self._check_standby)
        hooks.check_member.follow(self._check_member)

    # The other site

    def pair(self, site: str, address: str, bandwidth_bps: float = 0.0) -> None:
        """Store the other site. Raises ``InvalidInput`` and ``Refused``."""
        if not site or site == self.partner.here:
            raise InvalidInput(f"site: must be another datacenter, not {site!r}")
        if not 0.0 <= bandwidth_bps < math.inf:
            raise InvalidInput("bandwidth: must be a rate, such as 1Gbit/s")
        other = self.log.other
        if other is not None and other.name != site and self.log.replicated():
            raise Refused(
                f"{self.partner.here} is replicating groups with {other.name}; unprotect them first"
            )
        for group in self.log:
            if group.members.ended_with not in ("", site):
                self.log.remove(group)
        self.log.pair(OtherSite(site, address, bandwidth_bps or LineSpec().bandwidth_bps))
        self.core.events.emit(Severity.INFO, PAIR, f"this site is now paired with {site}")

    def unpair(self) -> None:
        """Forget the other site. Raises ``Refused`` while groups are replicated."""
        site = self.log.partner().name
        groups = ", ".join(group.name for group in self.log.replicated())
        if groups:
            raise Refused(
                f"{site} and {self.partner.here} are replicating {groups}; unprotect them first"
            )
        self.log.pair(None)
        self.core.events.emit(Severity.INFO, PAIR, f"this site is no longer paired with {site}")

    def check_sender(self, site: str) -> None:
        """Raise ``Refused`` unless ``site`` is the other one."""
        if self.log.other is None or self.log.other.name != site:
            raise Refused(f"{self.partner.here} is not paired with {site}")

    def check_managed(self) -> None:
        """Raise ``Refused`` for an order given at the other site while management is down here."""
        if why := self.core.management.why_down():
            raise Refused(f"at {self.partner.here}, {MANAGEMENT_DOWN}: {why}")

    # Groups

    async def protect(self, request: pb.ProtectGroupRequest) -> SiteGroup:
        """Copy the VMs of a group from now on, or change how that is done.

        Raises ``InvalidInput`` and ``Refused``, with nothing changed.
        """
        name = request.group
        for violation in name_violations(name):
            raise InvalidInput(f"{violation.place('group')}: {violation.sentence}")
        check_interval(request.interval_s)
        if name in self._protecting:
            raise Refused(
                f"another request is already protecting group {name}; wait for it to finish"
            )
        group, vms = self._checked(request)
        settings = pb.GroupSettings(
            interval_s=request.interval_s,
            order=request.order,
            port_groups=request.port_groups,
            vms=[vm.name for vm in vms],
            stopped=[vm.name for vm in vms if is_stopped(vm)],
        )
        seat = first_seat(first=True) if group is None else group.seat
        stored = pb.StoreGroupRequest(
            site=self.partner.here, group=name, number=seat.number, settings=settings
        )
        self._protecting.add(name)
        try:
            await self.copies.outgoing.check(name, vms, self.replication.peer(request.port_groups))
            await self.partner.store(stored)
        except (SiteSilent, PeerSilent) as silence:
            raise Refused(f"{silence}, so nothing can be copied there") from None
        finally:
            self._protecting.remove(name)
        if self._checked(request) != (group, vms):
            raise Refused(f"the VMs in group {name} changed in the meantime; try again")
        ids = pb.GroupMembers(ids=[vm.id for vm in vms])
        with self.core.store.transaction():
            if group is None:
                group = SiteGroup(name, True, seat, settings, ids, copied_s=self.core.clock.now())
                self.log.add(group)
            else:
                if group.ended:
                    group.copied_s = self.core.clock.now()
                group.settings, group.members = settings, ids
                group.urgent, group.reason = True, ""
                self.log.put(group)
            text = f"{len(vms)} VMs in group {name} are now replicated to {self.log.partner().name}"
            self.core.events.emit(Severity.INFO, PROTECT, text, about=name)
        return group

    def _checked(self, request: pb.ProtectGroupRequest) -> tuple[SiteGroup | None, list[Vm]]:
        """Return the group if it exists, and its VMs in the order of their start."""
        site, group = self.log.partner().name, self.log.find(request.group)
        if group is not None:
            self.log.check_served(group, "protect its VMs there")
        if not request.vms:
            raise InvalidInput("vms: specify VM names, or patterns such as 'web-*'")
        inventory = self.core.inventory
        names = members(request.vms, [vm.name for vm in inventory.vms.values()])
        members(request.order, names, "order")
        vms = [inventory.vm(name) for step in start_steps(names, request.order) for name in step]
        for vm in vms:
            other = self.log.group_of(vm)
            if other is not None and other is not group:
                raise Refused(f"VM {vm.title} is already in group {other.name}")
        check_copyable(request.group, vms)
        for vm in vms:
            check_no_program(self.core, vm, NotWithProgram.SITE)
            if self.core.management.runs_vrm(vm):  # nothing could bring it back
                why = (
                    f"VM {vm.title} runs the VRM, so it must stay at its site; leave it out of "
                    "the group"
                )
                raise Refused(blocked_by(ObstacleKind.SETTING, why))
        used = {group_of(card) for vm in vms for card in cards_of(vm.spec).values()}
        mapped = [pair.here for pair in request.port_groups]
        for name in mapped:
            if name not in used:
                known = ", ".join(sorted(used))
                raise InvalidInput(
                    f"port-group: none of the group's VMs are in {name!r}; they use {known}"
                )
            if mapped.count(name) > 1:
                raise InvalidInput(f"port-group: specify one port group at {site} for {name}")
        return group, vms

    def store(self, request: pb.StoreGroupRequest) -> SiteGroup:
        """Store a group that the other site serves. Raises ``Refused``."""
        group, site = self.log.find(request.group), self.log.partner().name
        known = group is not None and rules.accepts_copy(group.seat, request.number)
        if not known and (group is not None or request.group in self._protecting):
            raise Refused(
                f"{self.partner.here} has a group {request.group} that is not active at {site}"
            )
        settings = _seen_from_here(request.settings)
        if group is None or group.settings != settings:  # each copy repeats them, and copies go on
            self.check_managed()
        if group is None:
            for vm in filter(None, map(self.core.inventory.vm_named, settings.vms)):
                raise Refused(
                    f"{self.partner.here} already has its own VM {vm.title}; delete one of the two"
                )
            group = SiteGroup(
                request.group,
                not rules.owns(request.number, first=True),
                GroupSeat(request.number, SiteRole.FOLLOWING),
                settings,
                pb.GroupMembers(),
                copied_s=self.core.clock.now(),
            )
            self.log.add(group)
        group.settings = settings
        group.copied_bytes = request.copied_bytes or group.copied_bytes
        self.log.put(group)
        return group

    def _note_copy(self, name: str) -> None:
        """Note a copy that has become complete here."""
        group, copy = self.log.find(name), self.copies.newest(name)
        if group is not None and copy is not None:
            group.copied_s = copy.instant_s
            group.members.ids[:] = [vm.id for vm in copy.vms]
            self.log.put(group)

    def _check_deletable(self, vm: Vm) -> None:
        group = self.log.group_of(vm)
        if group is not None and vm.state is not VmState.CREATING:  # else it is an old copy
            why = (
                f"VM {vm.title} is in group {group.name}, which is replicated to another site; "
                "first run 'fusion site protect' without it, or 'fusion site unprotect'"
            )
            raise Refused(blocked_by(ObstacleKind.SETTING, why))

    def _check_standby(self, vm: Vm) -> None:
        group = self.log.group_of(vm)
        if group is not None:
            why = (
                f"VM {vm.title} is in group {group.name}, and a standby wouldn't be paused with "
                "it for copies to the other site; first run 'fusion site protect' without it"
            )
            raise Refused(blocked_by(ObstacleKind.SETTING, why))

    def _check_member(self, vm: Vm) -> None:
        group = self.log.group_of(vm)
        if group is not None:
            why = (
                f"VM {vm.title} is in group {group.name}, and other VMs could write to a shared "
                "volume while it is being copied to the other site; first run 'fusion site "
                "protect' without it"
            )
            raise Refused(blocked_by(ObstacleKind.SETTING, why))

    def _check_copy(self, name: str, number: int) -> None:
        """Raise ``Refused`` for a copy that would replace newer content, or changes made here."""
        group = self.log.find(name)
        if group is None and self.log.other is not None:
            raise Refused(f"group {name} not found")
        if group is not None and not rules.accepts_copy(group.seat, number):
            raise Refused(f"copies of group {name} are not being accepted right now")


def _seen_from_here(settings: pb.GroupSettings) -> pb.GroupSettings:
    """Return the settings that the other site has sent, for copies in the other direction."""
    for pair in settings.port_groups:
        pair.here, pair.there = pair.there, pair.here
    return settings
