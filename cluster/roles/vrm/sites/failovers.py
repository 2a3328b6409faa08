"""Orders of operators to have this site serve a group."""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass
from enum import Flag, auto

from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.site_replication.copies import GroupCopies
from cluster.roles.vrm.sites.group_log import GroupLog, SiteGroup, next_change
from cluster.roles.vrm.sites.recovery_log import RecoveryLog, described
from cluster.roles.vrm.sites.recovery_tests import RecoveryTests
from cluster.roles.vrm.sites.room import GroupRoom
from cluster.roles.vrm.sites.seats import SeatExchange
from cluster.roles.vrm.tasks.kinds import RESTARTED
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.group_start import summary
from cluster.rpc.errors import MANAGEMENT_DOWN
from fusion.availability.sites import RecoveryKind
from fusion.base.names import some_of
from fusion.base.reasons import caused_by
from fusion.errors import Refused
from fusion.policy import sites as rules
from fusion.policy.sites import SiteRole

#: Kind of the tasks.
FAIL_OVER = "site.fail-over"


class _Mode(Flag):
    """Options of an order, and whether it has asked the other site; a task has them as its mode."""

    FORCE = auto()
    DISCARD = auto()
    ASKED = auto()

    @staticmethod
    def of(task: Task) -> _Mode:
        return _Mode(int(task.mode))


@dataclass(eq=False)
class SiteFailovers:
    """Takes groups over from the other site. Without ``force``, nothing is lost."""

    core: Core
    _: KW_ONLY
    log: GroupLog
    copies: GroupCopies
    exchange: SeatExchange
    recoveries: RecoveryLog
    tests: RecoveryTests
    room: GroupRoom
    resync: HostResync

    def __post_init__(self) -> None:
        self._free_bytes: dict[str, int] = {}  # of datastores, before the last planned failover
        self.core.kinds.register(FAIL_OVER, self._resume, self.cancel)

    def begin(self, group: SiteGroup, request_id: str, *, force: bool, discard: bool) -> Task:
        """Begin to take a group over; with ``force``, also if the other site does not answer.

        With ``discard``, this site gives up changes that only it has, once the other one answers.
        """
        self._check(group, force=force, discard=discard)
        mode = (_Mode.FORCE if force else _Mode(0)) | (_Mode.DISCARD if discard else _Mode(0))
        other = self._task_of(group)
        if other is not None:
            if not force:
                raise Refused(f"task {other.id} is already taking over group {group.name}")
            self._add_mode(other, mode)
            group.changed.notify()
            return other
        name = group.name
        task = self.core.tasks.open(FAIL_OVER, name, name, request_id, mode=str(mode.value))
        self._resume(task)
        return task

    def discard(self, group: SiteGroup) -> None:
        """Give up the changes that only this site has, so that copies arrive here.

        Raises ``Refused`` unless the other site has taken the group over by force.
        """
        if group.seat.role is not SiteRole.OVERTAKEN:
            site = self.log.partner().name
            raise Refused(
                f"{site} didn't take over group {group.name} by force, so there is nothing to "
                "discard"
            )
        self.exchange.move(group, rules.discard(group.seat))

    async def cancel(self, task: Task) -> None:
        """Let the other site go on to serve the group. Raises ``Refused`` if it is too late."""
        self.core.tasks.check_cancellable(task)
        group = self.log.group(task.entity)
        if rules.may_start(group.seat):
            raise Refused(f"group {group.name} is now active at this site")
        with self.core.store.transaction():
            self._give_up(group)
            self.core.tasks.end_cancelled(task)

    def _check(self, group: SiteGroup, *, force: bool, discard: bool) -> None:
        site, role = self.log.partner().name, group.seat.role
        if rules.may_start(group.seat):
            raise Refused(f"group {group.name} is already active at this site")
        if role is SiteRole.SERVING and not force:
            raise Refused(
                f"group {group.name} was last active at this site, and {site} hasn't responded "
                "since; use --force to start it anyway"
            )
        if role is SiteRole.RELEASING and not force:
            raise Refused(
                f"{site} is taking over group {group.name}; cancel that there, or use --force"
            )
        if group.other_ended and not force:
            raise Refused(
                f"{site} has unprotected group {group.name} and is running its VMs; discard the "
                "changes here, then protect the VMs there again"
            )
        if role is SiteRole.OVERTAKEN and not (force or discard):
            raise Refused(
                f"this site has changes to group {group.name} that {site} doesn't have, because "
                "that site took over by force; 'fusion site fail-back' discards them, and --force "
                "continues with them here"
            )
        if not self.copies.is_served(group.name) and self.copies.newest(group.name) is None:
            raise Refused(f"there is no complete copy of group {group.name} here yet")
        if self._awaits_new_copy(group):
            lost = some_of(self.copies.lost_vms(group.name))
            raise Refused(f"this site's copy of {lost} is lost; wait for {site} to send a new one")

    def _awaits_new_copy(self, group: SiteGroup) -> bool:
        """Return whether a lost copy can be replaced. If not, the intact VMs may start."""
        return bool(self.copies.lost_vms(group.name)) and not self.exchange.silent

    def _task_of(self, group: SiteGroup) -> Task | None:
        tasks = self.core.tasks.under_way()
        return next((e for e in tasks if e.kind == FAIL_OVER and e.entity == group.name), None)

    def _add_mode(self, task: Task, mode: _Mode) -> None:
        self.core.tasks.set_mode(task, str((_Mode.of(task) | mode).value))

    def _resume(self, task: Task) -> None:
        group = self.log.find(task.entity)
        if group is None:
            self.core.tasks.fail(task, f"{RESTARTED}, and group {task.entity} no longer exists")
            return
        group.ordered_s = task.started_s
        self.core.tasks.unlock(task)
        self.core.spawn(self._carry_out(task, group))

    async def _carry_out(self, task: Task, group: SiteGroup) -> None:
        """Follow the seat of the group until its VMs run here, or that cannot happen."""
        if _Mode.FORCE not in _Mode.of(task):  # the room for the VMs has to be known
            await self.tests.make_way(group)
            await self.resync.wait()
            self._free_bytes = await self.room.free_bytes()
        why = ""
        while not (task.ended or why or rules.may_start(group.seat)):
            seat = group.seat
            why = self._go_on(task, group)
            if not why and group.seat == seat:
                await next_change(self.core, group, self.core.interval_s)
        if task.ended:
            return
        if why:
            with self.core.store.transaction():
                self._give_up(group)
                self.core.outcomes.fail(task, why)
            return
        self.core.tasks.lock(task)
        await self._await_start(task, group)

    async def _await_start(self, task: Task, group: SiteGroup) -> None:
        recovery = self.recoveries.last(group.name)
        if recovery is None or recovery.served_s < task.started_s:
            self.core.outcomes.succeed(task, f"group {group.name} is still active at this site")
            return
        if recovery.kind == RecoveryKind.PLANNED:
            self.core.tasks.note_forced_stops(task, group.other_forced_stops)
        self.core.tasks.set_wait_reason(task, "the VMs are starting")
        while recovery.ended_s < 0 and not recovery.problem:
            await group.changed.wait()
        if recovery.problem:
            why = group.reason if recovery.ended_s < 0 else ""
            self.core.outcomes.fail(task, why or f"group {group.name}: {recovery.problem}")
            return
        lost = "with no data loss"
        if recovery.kind == RecoveryKind.FORCED:
            age_s = recovery.served_s - recovery.copy_s
            lost = f"by force, without the changes made at {self.log.partner().name} in the last "
            lost += f"{age_s:.0f} s"
        if recovery.uncopied:
            lost += f", but without {some_of(recovery.uncopied)}, which had no copy"
        text = f"group {group.name} is now active at this site, {lost}: {described(recovery)}"
        self.core.outcomes.succeed(task, text)

    def _go_on(self, task: Task, group: SiteGroup) -> str:
        """Do the next step towards serving a group; return why there is none, if so."""
        if group not in self.log:
            return f"group {group.name} is no longer replicated"
        site, seat, mode = self.log.partner().name, group.seat, _Mode.of(task)
        stuck = self._obstacle(group)
        if seat.role is SiteRole.OVERTAKEN and _Mode.DISCARD in mode and not stuck:
            if self.exchange.partner.answered_s > task.started_s:
                self.discard(group)
        elif seat.role is SiteRole.FOLLOWING and not stuck:
            return "" if self.copies.is_served(group.name) else self._ask(task, group)
        elif _Mode.FORCE in mode and self._can_serve(group):
            if stuck or seat.role is SiteRole.OVERTAKEN or self._takes_back(group, mode):
                self.exchange.move(group, rules.force(seat, first=group.first), by_force=True)
            elif seat.role is SiteRole.RELEASING:
                return f"{site} requested group {group.name} in the meantime"
        elif seat.role in (SiteRole.RELEASING, SiteRole.OVERTAKEN) and not stuck:
            return f"{site} took over group {group.name} in the meantime"
        elif stuck:
            return caused_by(
                f"{stuck}. If it is no longer running the group, pass --force; any changes since "
                "the last complete copy will be lost",
                stuck,
            )
        elif (
            seat.role is SiteRole.ASKING and _Mode.FORCE not in mode
        ):  # the last copies may bring more VMs, or larger ones
            return self._lack_of_room(group)
        return ""

    def _takes_back(self, group: SiteGroup, mode: _Mode) -> bool:
        """Return whether the order is against a failover that had begun before it."""
        return group.seat.role is SiteRole.RELEASING and _Mode.ASKED not in mode

    def _can_serve(self, group: SiteGroup) -> bool:
        """Return whether the VMs here are complete: as they ran, or as a copy."""
        discards = group.seat.role in (SiteRole.FOLLOWING, SiteRole.ASKING)
        has_copy = self.copies.newest(group.name) is not None and not self._awaits_new_copy(group)
        return has_copy or not discards

    def _ask(self, task: Task, group: SiteGroup) -> str:
        """Request the group from the other site; return why not, if so."""
        mode = _Mode.of(task)
        if _Mode.ASKED in mode:
            return f"{self.log.partner().name} has kept group {group.name}"
        if _Mode.FORCE not in mode and (lack := self._lack_of_room(group)):
            return lack
        with self.core.store.transaction():
            self._add_mode(task, _Mode.ASKED)
            self.core.tasks.set_wait_reason(
                task, "the other site is stopping the VMs and sending the remaining changes"
            )
            self.exchange.move(group, rules.ask(group.seat, first=group.first))
        return ""

    def _lack_of_room(self, group: SiteGroup) -> str:
        """Return why VMs of a group could not start after those of groups that are on their way."""
        coming = [
            vm
            for other in self.log
            if other is not group and (other.starts or other.seat.role is SiteRole.ASKING)
            for vm in self._to_start(other)
        ]
        vms = self._to_start(group)
        lacking = self.room.lacking(vms, after=coming, free_bytes=self._free_bytes)
        if not lacking:
            return ""
        reasons = summary(lacking, len(vms)).replace("did not", "could not", 1)
        return caused_by(
            f"the group stays where it is, because at this site {reasons}",
            *(each.reason for each in lacking),
        )

    def _to_start(self, group: SiteGroup) -> list[Vm]:
        stopped = group.settings.stopped
        return [vm for vm in self.log.vms(group) if vm.host is None and vm.name not in stopped]

    def _obstacle(self, group: SiteGroup) -> str:
        """Return why the other site does not release a group; empty while it may."""
        site, other = self.log.partner().name, group.other
        if self.exchange.silent:
            return f"{site} is not responding"
        if other is not None and not other.number:
            return f"{site} does not have group {group.name}"
        if group.seat.role is SiteRole.ASKING and group.other_refused == group.seat.number:
            return f"{site} cannot release group {group.name}: {MANAGEMENT_DOWN} there"
        releases = other is not None and other == (group.seat.number, SiteRole.RELEASING, True)
        if group.seat.role is SiteRole.ASKING and releases and group.other_problem:
            text = f"{site} cannot release group {group.name}: {group.other_problem}"
            return caused_by(text, group.other_problem)
        return ""

    def _give_up(self, group: SiteGroup) -> None:
        if group.seat.role is SiteRole.ASKING:
            self.exchange.move(group, rules.give_up(group.seat))
