"""Copies of groups to the other site, at their intervals."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.site_replication.copies import GroupCopies
from cluster.roles.vrm.site_replication.peers import Peer, SiteLink
from cluster.roles.vrm.sites.backlogs import Backlogs
from cluster.roles.vrm.sites.group_log import (
    GroupLog,
    SiteGroup,
    next_change,
    next_change_or_turn,
    note_stopped,
)
from cluster.roles.vrm.sites.partner import Partner, SiteSilent
from cluster.roles.vrm.sites.seats import SeatExchange
from cluster.rpc.v1 import copies_pb2
from cluster.rpc.v1 import sites_pb2 as pb
from cluster.rpc.v1.transfers_pb2 import NameMapping
from cluster.runtime.network import Network
from cluster.runtime.quiet import SkipConditions
from fusion.errors import FusionError
from fusion.policy.site_groups import next_copy_s
from fusion.policy.sites import SiteRole, may_start

#: Heartbeats between a failed copy and the next attempt.
PAUSE = 2

#: Repetitions of a request without an answer.
REPETITIONS = 3

#: Silence of the other site after which a copy is given up. It would be old when it arrives.
#: With long heartbeats, a site is asked more rarely than that, so it also has to count as silent.
GIVE_UP_S = 30.0


@dataclass(eq=False)
class Replication:
    """Sends copies, each in time before the one before is too old."""

    core: Core
    _: KW_ONLY
    log: GroupLog
    copies: GroupCopies
    partner: Partner
    exchange: SeatExchange
    network: Network

    def __post_init__(self) -> None:
        self.link = SiteLink(self.core.clock)
        self.backlogs = Backlogs(self.core, log=self.log, copies=self.copies)
        self._sending = 0  # copies
        self.core.hooks.add_skip_conditions.follow(self._add_skip_conditions)

    def _add_skip_conditions(self, conditions: SkipConditions) -> None:
        """Copies are routine work. Only runs that extrapolate skip time here, and need none."""
        conditions.rescheduled += (group.changed for group in self.log)
        conditions.is_too_early |= self._sending > 0

    async def keep(self, group: SiteGroup) -> None:
        """Copy a group at its interval for as long as it exists and is served here."""
        while group in self.log:
            due_s, now_s = self.next_s(group), self.core.clock.now()
            if may_start(group.seat) and not (group.starts or group.ended):
                group.reason = self._obstacle(group) or group.reason
            if due_s is None or now_s < due_s:
                await next_change_or_turn(
                    self.core, group, None if due_s is None else due_s - now_s
                )
            elif self._obstacle(group):  # no guest is paused for a copy that cannot be sent
                await next_change(self.core, group, self.core.interval_s)
            else:
                await self._try(group)

    def next_s(self, group: SiteGroup) -> float | None:
        """Return when the next copy is to begin; ``None`` if none is sent from here."""
        if group.ended or not may_start(group.seat):
            return None
        if group.starts and not self._has_started(group):
            return None
        if group.urgent or not group.lasted_s or _lacks(group):
            return self.core.clock.now()
        if self.backlogs.may_delay_others(group):
            return self.core.clock.now()
        interval_s = group.settings.interval_s
        expected_s = group.lasted_s + self.backlogs.transfer_s(group)
        return next_copy_s(group.copied_s, interval_s, expected_s, self.core.interval_s)

    def age_s(self, group: SiteGroup) -> float | None:
        """Return the age of the last complete copy, if there is one."""
        if group.lost_vms or self.copies.newest(group.name) is None:
            return None
        return self.core.clock.now() - group.copied_s

    def uncopied(self, group: SiteGroup) -> list[str]:
        """Return the names of the VMs of a group that its newest complete copy lacks."""
        copy = self.copies.newest(group.name)
        copied = {vm.name for vm in copy.vms} if copy is not None else set()
        return [name for name in group.settings.vms if name not in copied or name in group.lost_vms]

    async def send(self, group: SiteGroup) -> None:
        """Send a copy of a group as it is now. Raises ``FusionError``; the one before remains."""
        began_s, vms, seat = self.core.clock.now(), self.log.vms(group), group.seat
        if may_start(seat):  # else all are being stopped
            note_stopped(group, vms)
        if _lacks(group):
            await self.describe(group)
            group.other = None
        peer, group.urgent = self.peer(group.settings.port_groups), False
        over = asyncio.Event()
        self.core.spawn(self._watch(group, over))
        try:
            copy = await self.copies.copy(group.name, vms, peer, seat.number)
        finally:
            over.set()
        group.copied_s, group.copied_bytes = copy.instant_s, peer.sent_bytes
        group.lasted_s = self.core.clock.now() - began_s - peer.streamed_s
        if group.changes is not None:
            left_bytes = max(group.waiting_bytes - peer.sent_bytes, 0)
            group.changes = group.changes._replace(waiting_bytes=left_bytes)
        if not group.starts:
            group.reason = ""
        self.log.put(group)
        if group in self.log.replicated():  # else the other site would get it back
            await self.describe(group)

    async def describe(self, group: SiteGroup) -> None:
        """Have the other site store how the group is started."""
        request = pb.StoreGroupRequest(
            site=self.partner.here,
            group=group.name,
            number=group.seat.number,
            settings=group.settings,
            copied_bytes=group.copied_bytes,
        )
        for _ in range(REPETITIONS):
            with suppress(SiteSilent):
                await self.partner.store(request)
                return
        await self.partner.store(request)

    def peer(self, port_groups: Sequence[pb.PortGroupPair]) -> Peer:
        """Return the other site, for one copy."""
        site = self.log.partner()
        self.link.rate_bps = site.bandwidth_bps
        mapped = [NameMapping(exported=pair.here, here=pair.there) for pair in port_groups]
        places = copies_pb2.CopyPlaces(port_groups=mapped)
        return Peer(site.name, lambda: self.network.channel(site.vrm), self.link, places)

    async def _try(self, group: SiteGroup) -> None:
        self._sending += 1
        try:
            await self.send(group)
        except FusionError as failure:
            if may_start(group.seat):
                group.urgent = True
                if not group.starts:
                    group.reason = str(failure)
        else:
            return
        finally:
            self._sending -= 1
        await self.core.clock.sleep(PAUSE * self.core.interval_s)

    async def _watch(self, group: SiteGroup, over: asyncio.Event) -> None:
        """End the copy that is being sent if it has become useless."""
        while not over.is_set():
            if group.seat.role not in (SiteRole.SERVING, SiteRole.RELEASING):
                self.copies.interrupt(group.name, "the group was taken over")
            elif self.exchange.silent and self.exchange.silent_s > GIVE_UP_S:
                self.copies.interrupt(group.name, f"{self.log.partner().name} is not responding")
            await next_change(self.core, group, self.core.interval_s)

    def _has_started(self, group: SiteGroup) -> bool:
        """Return whether VMs of a group that is being started may have changed."""
        return self.copies.is_served(group.name) and any(vm.works for vm in self.log.vms(group))

    def _obstacle(self, group: SiteGroup) -> str:
        """Return why the other site cannot take a copy now, if that is known."""
        site = self.log.partner().name
        if self.exchange.silent:
            return f"{site} is not responding"
        if group.other is not None and group.other.role in (SiteRole.OVERTAKEN, SiteRole.SERVING):
            return f"{site} is keeping its own changes until you discard them there"
        return ""


def _lacks(group: SiteGroup) -> bool:
    """Return whether the other site has answered without the group, as after a new launch."""
    return group.other is not None and not group.other.number
