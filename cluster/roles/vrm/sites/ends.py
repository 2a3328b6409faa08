"""End of the replication of a group, at both sites or by force at one."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.site_replication.copies import GroupCopies
from cluster.roles.vrm.sites.group_log import (
    GroupLog,
    SiteGroup,
    next_change,
)
from cluster.roles.vrm.sites.partner import Partner
from cluster.roles.vrm.sites.recovery_tests import RecoveryTests
from cluster.roles.vrm.sites.stopping import is_at_rest
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.kinds import RESTARTED
from cluster.roles.vrm.tasks.tasks import Task
from cluster.rpc.v1 import sites_pb2 as pb
from fusion.errors import FusionError, Refused
from fusion.policy import sites as rules
from fusion.policy.sites import SiteRole

#: Kind of the tasks and events.
UNPROTECT = "site.unprotect"


@dataclass(eq=False)
class GroupEnds:
    """Removes groups with their copies. Their VMs stay where they are served.

    A site that serves a group and ends it by force keeps its seat, hidden from operators, until the
    other site has removed the group. That site would otherwise start its old VMs when it returns.
    """

    core: Core
    _: KW_ONLY
    log: GroupLog
    partner: Partner
    copies: GroupCopies
    tests: RecoveryTests

    def __post_init__(self) -> None:
        self.core.kinds.register(UNPROTECT, self._resume)

    def unprotect(self, group: SiteGroup, request_id: str, *, force: bool) -> Task:
        """End the replication of a group. Raises ``Refused``."""
        if not force or group.starts:
            hint = "unprotect it there, or pass --force to delete the copies here"
            self.log.check_served(group, hint)
        role = group.seat.role
        if role in (SiteRole.ASKING, SiteRole.RELEASING):
            raise Refused(
                f"group {group.name} is moving between sites; wait, or cancel the failover"
            )
        if role is not SiteRole.SERVING and not all(map(is_at_rest, self.log.vms(group))):
            raise Refused(f"the VMs in group {group.name} are being stopped here; try again later")
        with self.core.store.transaction():
            task = self.core.tasks.open(UNPROTECT, group.name, group.name, request_id)
            if role is not SiteRole.SERVING:
                self._remove(group)
        self.core.spawn(self._unprotect(task, group, force=force))
        return task

    async def _unprotect(self, task: Task, group: SiteGroup, *, force: bool) -> None:
        try:
            if group in self.log:
                await self._remove_there(group)
        except FusionError as failure:
            if force:
                await self._end_alone(task, group)
            else:
                self.core.outcomes.fail(
                    task, f"{failure}; pass --force to unprotect it at this site only"
                )
            return
        await self._forget(group)
        self.core.tasks.succeed(task)

    async def _remove_there(self, group: SiteGroup) -> None:
        number = group.seat.number
        await self.partner.remove(
            pb.RemoveGroupRequest(site=self.partner.here, group=group.name, number=number)
        )

    async def _end_alone(self, task: Task, group: SiteGroup) -> None:
        if group in self.log and not group.ended:
            if group.seat.role is not SiteRole.SERVING or group.starts:
                self.core.outcomes.fail(
                    task, f"group {group.name} moved to the other site in the meantime"
                )
                return
            with self.core.store.transaction():
                group.members.ended_with = self.log.partner().name
                group.seat, group.late, group.reason = rules.end(group.seat), False, ""
                self.log.put(group)
                self._report(group)
            await self.copies.release(group.name)
            self.core.spawn(self._insist(group))
        self.core.tasks.succeed(task)

    async def _insist(self, group: SiteGroup) -> None:
        """Have the other site remove a group that was ended here, as soon as it can."""
        while group in self.log and group.ended:
            with suppress(FusionError):  # it is silent, or has changes that nobody has discarded
                await self._remove_there(group)
                if group.ended:
                    await self._forget(group)
                return
            await next_change(self.core, group, self.core.interval_s)

    async def remove(self, request: pb.RemoveGroupRequest) -> None:
        """Delete a group with its copies, as the site that serves it wants. Raises ``Refused``."""
        group = self.log.find(request.group)
        if group is None:
            return
        if not rules.accepts_copy(group.seat, request.number) or self.copies.is_served(group.name):
            raise Refused(f"{self.partner.here} is not receiving copies of group {group.name}")
        self._remove(group)
        self.core.spawn(self._forget(group))  # it outlasts the request

    async def _forget(self, group: SiteGroup) -> None:
        """Remove a group with its copies, which a test may read."""
        self._remove(group)
        await self.tests.make_way(group, patient=True)
        await self.copies.drop(group.name)

    def _remove(self, group: SiteGroup) -> None:
        if group not in self.log:
            return
        with self.core.store.transaction():
            if group.seat.role is not SiteRole.SERVING and self.copies.is_served(group.name):
                self.copies.set_aside(group.name)
            self.log.remove(group)
            if not group.ended:
                self._report(group)

    def _report(self, group: SiteGroup) -> None:
        text = f"group {group.name} is no longer replicated"
        self.core.events.emit(Severity.INFO, UNPROTECT, text, about=group.name)

    # After a restart of the VRM

    async def finish(self) -> None:
        """Delete the copies of groups that were removed or ended before the restart."""
        for name in self.copies.log if self.log.other is not None else ():
            if self.log.find(name) is None:
                await self.copies.drop(name)
        for group in self.log:
            if group.ended:
                await self.copies.release(group.name)
                self.core.spawn(self._insist(group))

    def _resume(self, task: Task) -> None:
        group = self.log.find(task.entity)
        if group is None or group.ended:
            self.core.tasks.succeed(task)
        else:
            self.core.tasks.fail(task, f"{RESTARTED}; try again")
