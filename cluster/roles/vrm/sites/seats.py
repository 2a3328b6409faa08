"""Exchange of seats: both sites learn which of them serves each group."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.site_replication.copies import GroupCopies
from cluster.roles.vrm.sites.group_log import GroupLog, SiteGroup, note_stopped
from cluster.roles.vrm.sites.partner import Partner
from cluster.roles.vrm.sites.recovery_log import RecoveryLog
from cluster.roles.vrm.tasks.broadcast import Broadcast
from cluster.roles.vrm.tasks.events import Severity
from cluster.rpc.v1 import sites_pb2 as pb
from fusion.availability.sites import RecoveryKind
from fusion.base.reasons import obstacle_of, with_obstacle
from fusion.errors import FusionError
from fusion.policy import sites as rules
from fusion.policy.site_groups import SILENT_HEARTBEATS
from fusion.policy.sites import GroupSeat, SiteRole

#: Kind of events about changes of the site that serves.
KIND, OVERTAKEN = "site.role", "site.overtaken"

#: Statement of a site that does not have a group, and no right to it.
_NONE = pb.NamedSeat(seat=pb.GroupSeat(role=SiteRole.FOLLOWING))


@dataclass(eq=False)
class SeatExchange:
    """States the seats of all groups to the other site, at every heartbeat and after changes.

    Without groups, it sends nothing.
    """

    core: Core
    _: KW_ONLY
    log: GroupLog
    partner: Partner
    copies: GroupCopies
    recoveries: RecoveryLog

    def __post_init__(self) -> None:
        self._wanted = Broadcast()
        self._hurried = False
        self._asked_s = self.core.clock.now()  # since then, the other site is asked all the time

    @property
    def silent_s(self) -> float:
        """Time for which the other site has been asked in vain."""
        return self.core.clock.now() - max(self._asked_s, self.partner.answered_s)

    @property
    def silent(self) -> bool:
        """Whether the other site counts as lost, or as cut off."""
        return self.silent_s > SILENT_HEARTBEATS * self.core.interval_s

    def hurry(self) -> None:
        """Exchange seats at once."""
        self._hurried = True
        self._wanted.notify()

    async def run(self) -> None:
        """Exchange seats until cancelled."""
        while True:
            if not any(self.log):
                await self.log.changed.wait()
                self._asked_s = self.core.clock.now()
                continue
            self._hurried = False
            await self.exchange()
            if self._hurried:
                continue
            try:
                async with self.core.clock.timeout(self.core.interval_s):
                    await self._wanted.wait()
            except TimeoutError:
                pass

    async def exchange(self) -> bool:
        """State all seats, and learn those of the other site; return whether it answered."""
        groups = list(self.log)
        if self.log.other is None:
            return False
        for group in groups:
            if not self.copies.is_served(group.name):
                _note_loss(group, self.copies.lost_vms(group.name))
        try:
            reply = await self.partner.compare(
                pb.CompareSeatsRequest(site=self.partner.here, seats=map(named_seat, groups))
            )
        except FusionError:
            return False
        stated = {each.group: each for each in reply.seats}
        with self.core.store.transaction():
            for group in groups:
                if group in self.log:
                    self._learn(group, stated.get(group.name, _NONE), answer=True)
        return True

    def apply(self, stated: Iterable[pb.NamedSeat]) -> None:
        """Learn seats that the other site has stated on its own."""
        with self.core.store.transaction():
            for each in stated:
                group = self.log.find(each.group)
                if group is not None:
                    self._learn(group, each, answer=False)

    def prove(self, group: SiteGroup) -> None:
        """Go on to serve a group whose VMs have run on while this VRM was away."""
        self.log.sit(group, rules.prove(group.seat))

    def _learn(self, group: SiteGroup, stated: pb.NamedSeat, *, answer: bool) -> None:
        before, other = group.seat, seat_of(stated.seat)
        seat = rules.learn(before, other, first=group.first)
        if self._refuses(before, seat):
            seat, group.refused = before, other.number
        if answer:
            seat = rules.confirm(seat, other)
        if other.number >= before.number or answer:
            is_new = group.other != other
            group.other = other
            group.other_problem = with_obstacle(stated.problem, stated.obstacle)
            group.other_forced_stops = tuple(stated.forced_stops)
            group.other_ended, group.other_refused = stated.ended, stated.refused
            if self.copies.is_served(group.name):
                _note_loss(group, stated.lost_vms if other.role is SiteRole.FOLLOWING else ())
            if is_new:
                group.changed.notify()
        self.move(group, seat)

    def _refuses(self, before: GroupSeat, seat: GroupSeat) -> bool:
        """Return whether a planned failover would begin while management is down.

        For the protocol, the request is then a lost message.
        """
        begins = before.role is SiteRole.SERVING and seat.role is SiteRole.RELEASING
        return begins and bool(self.core.management.why_down())

    def move(self, group: SiteGroup, seat: GroupSeat, *, by_force: bool = False) -> None:
        """Store another seat of a group with all that follows from it, and state it at once."""
        before = group.seat
        if seat.role is before.role and not by_force:
            self.log.sit(group, seat)
            return
        with self.core.store.transaction():
            if before.role is SiteRole.SERVING:
                self._end_serving(group)
            if seat.role is SiteRole.SERVING:
                self._begin_serving(group, seat, by_force=by_force)
            self.log.sit(group, seat)
            self._report(group)
            is_there = seat.role in (SiteRole.FOLLOWING, SiteRole.OVERTAKEN)
            for vm in self.log.vms(group) if is_there else ():
                if vm.name not in group.settings.stopped:
                    self.core.hooks.vm_taken_over(vm)
        self.hurry()

    def _end_serving(self, group: SiteGroup) -> None:
        note_stopped(group, self.log.vms(group))
        group.starts = False
        group.forced_stops = ()
        recovery = self.recoveries.under_way(group.name)
        if recovery is not None:
            self.recoveries.end(recovery, "another failover began before all VMs had started")

    def _begin_serving(self, group: SiteGroup, seat: GroupSeat, *, by_force: bool) -> None:
        now_s, copy = self.core.clock.now(), self.copies.newest(group.name)
        kind = RecoveryKind.FORCED if by_force else RecoveryKind.RESUMED
        if not by_force and group.seat == GroupSeat(seat.number, SiteRole.ASKING, group.seat.sure):
            kind = RecoveryKind.PLANNED
        began_s = now_s if kind is RecoveryKind.RESUMED else group.ordered_s
        copy_s = 0.0 if copy is None else copy.instant_s
        every_s = group.settings.interval_s if by_force else 0.0
        self.recoveries.open(
            group.name, kind, seat.number, began_s=began_s, copy_s=copy_s, copy_every_s=every_s
        )
        if kind is RecoveryKind.PLANNED:
            group.copied_s = now_s
        group.starts = group.urgent = True

    def _report(self, group: SiteGroup) -> None:
        """Record that the role of this site has changed."""
        site = self.log.partner().name
        role = group.seat.role
        text = {
            SiteRole.SERVING: f"group {group.name} is active at this site",
            SiteRole.FOLLOWING: f"group {group.name} is active at {site} and replicated to this "
            "site",
            SiteRole.ASKING: f"{site} was asked to release group {group.name}",
            SiteRole.RELEASING: f"{site} is taking over group {group.name}",
            SiteRole.OVERTAKEN: f"{site} took over group {group.name} by force: changes that "
            "exist only at this site are kept until an operator discards them",
        }[role]
        if role is SiteRole.OVERTAKEN:
            self.core.events.emit(Severity.WARNING, OVERTAKEN, text, about=group.name)
        else:
            self.core.events.emit(Severity.INFO, KIND, text, about=group.name)


def _note_loss(group: SiteGroup, vms: Sequence[str]) -> None:
    if tuple(vms) != group.lost_vms:
        group.lost_vms = tuple(vms)
        group.urgent |= bool(vms)
        group.changed.notify()


def seat_message(group: SiteGroup) -> pb.GroupSeat:
    return pb.GroupSeat(number=group.seat.number, role=group.seat.role, first=group.first)


def named_seat(group: SiteGroup) -> pb.NamedSeat:
    return pb.NamedSeat(
        group=group.name,
        seat=seat_message(group),
        problem=group.reason,
        obstacle=obstacle_of(group.reason),
        forced_stops=group.forced_stops,
        ended=group.ended,
        refused=group.refused,
        lost_vms=group.lost_vms,
    )


def seat_of(message: pb.GroupSeat) -> GroupSeat:
    """Return a stated seat. Raises ``ValueError`` for a role of a later version."""
    return GroupSeat(message.number, SiteRole(message.role))
