"""Start of a group that this site has taken over."""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.site_replication.copies import GroupCopies
from cluster.roles.vrm.sites.answers import ClientAnswers
from cluster.roles.vrm.sites.group_log import GroupLog, SiteGroup
from cluster.roles.vrm.sites.recovery_log import RecoveryLog, described
from cluster.roles.vrm.sites.recovery_tests import RecoveryTests
from cluster.roles.vrm.sites.starting import OrderedStart, StartOrder
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.kinds import RESTARTED
from cluster.roles.vrm.tasks.tasks import Task
from cluster.rpc.v1.recoveries_pb2 import Recovery
from fusion.availability.sites import RecoveryKind
from fusion.base.reasons import caused_by
from fusion.policy.site_groups import silence_bound_s
from fusion.policy.sites import SiteRole

#: Kind of the tasks that start a group.
START = "site.start"


@dataclass(eq=False)
class GroupServing:
    """Makes VMs of the newest copy and starts them, in a task that operators can cancel."""

    core: Core
    _: KW_ONLY
    log: GroupLog
    copies: GroupCopies
    recoveries: RecoveryLog
    starting: OrderedStart
    answers: ClientAnswers
    tests: RecoveryTests

    def __post_init__(self) -> None:
        self._carried_out = set[Task]()
        self.core.kinds.register(START, self._resume, self._cancel)

    async def begin(self, group: SiteGroup) -> None:
        """Begin to start a group, unless that is under way. Raises ``FusionError``.

        The start goes on beside the procedures of later roles, which must not wait for a boot.
        """
        recovery, task = self.recoveries.under_way(group.name), self.task_of(group)
        if task is not None and recovery is not None and task.mode == str(recovery.number):
            if task in self._carried_out:
                return
        elif task is not None:
            self.core.tasks.end_cancelled(task, by="a later failover")
            task = None
        await self.tests.make_way(group)
        received = not self.copies.is_served(group.name)
        vms = await self.copies.take_over(group.name, group.settings.vms) if received else ()
        with self.core.store.transaction():
            uncopied = self._take_members(group)
            if recovery is None or recovery.ended_s >= 0 or group not in self.log:
                return
            if uncopied:
                recovery.uncopied.extend(uncopied)
                self.recoveries.put(recovery)
            copy = self.copies.newest(group.name)
            if vms and copy is not None:  # a further one may have become complete meanwhile
                recovery.copy_s = copy.instant_s
                self.recoveries.put(recovery)
            task = task or self.core.tasks.open(
                START, group.name, group.name, mode=str(recovery.number)
            )
        self.core.tasks.unlock(task)
        self._carried_out.add(task)
        self.core.spawn(self._start(task, group, recovery))

    def task_of(self, group: SiteGroup) -> Task | None:
        """Return the task that starts a group, if one is under way."""
        tasks = self.core.tasks.under_way()
        return next((e for e in tasks if e.kind == START and e.entity == group.name), None)

    def _take_members(self, group: SiteGroup) -> list[str]:
        """Have the VMs of the last copy be the group, beside any that have joined it here since.

        Returns the names of the others, which had no copy yet.
        """
        copy = self.copies.newest(group.name)
        vms = {vm.name: vm for vm in (*self.log.vms(group), *(copy.vms if copy else ()))}
        uncopied = [name for name in group.settings.vms if name not in vms]
        group.settings.vms[:] = [name for name in group.settings.vms if name in vms]
        group.members.ids[:] = [vms[name].id for name in group.settings.vms]
        self.log.put(group)
        return uncopied

    async def _start(self, task: Task, group: SiteGroup, recovery: Recovery) -> None:
        def wanted() -> bool:
            serves = group in self.log and group.seat.role is SiteRole.SERVING
            return serves and not task.ended and recovery.ended_s < 0

        def stuck(why: str) -> None:
            recovery.problem = why
            text = caused_by(
                f"group {group.name} is active at this site, but {why}; task {task.id} will keep "
                "trying, and later VMs will wait unless you cancel it",
                why,
            )
            with self.core.store.transaction():
                self.recoveries.put(recovery)
                self.core.events.emit(Severity.ERROR, START, text, task=task.id)
            group.reason = text
            group.changed.notify()

        stopped = group.settings.stopped
        order = StartOrder(
            task,
            recovery,
            {vm.name: vm for vm in self.log.vms(group) if vm.name not in stopped},
            group.settings.order,
            answers=lambda vm: self.answers.answers(vm, group),
            wanted=wanted,
            stuck=stuck,
        )
        done = await self.starting.start(order, self._bound_s(recovery))
        self._carried_out.discard(task)
        if task.ended:
            return
        with self.core.store.transaction():
            if not done:
                self.core.tasks.end_cancelled(task, by="a later failover")
                return
            self._end(group, recovery, "")
            self.core.outcomes.succeed(
                task, f"group {group.name} is running at this site: {described(recovery)}"
            )

    def _bound_s(self, recovery: Recovery) -> float:
        """Return the time that the takeover may have taken."""
        taken_s = recovery.served_s - recovery.began_s
        if recovery.kind == RecoveryKind.FORCED:
            return silence_bound_s(self.core.interval_s)
        return taken_s  # that of the shutdown and of the last copy

    def _end(self, group: SiteGroup, recovery: Recovery, problem: str) -> None:
        self.recoveries.end(recovery, problem)
        group.starts, group.reason = False, ""
        self.log.put(group)

    async def _cancel(self, task: Task) -> None:
        """Leave the VMs that have not started yet to the operator."""
        self.core.tasks.check_cancellable(task)
        group, recovery = self.log.find(task.entity), self.recoveries.under_way(task.entity)
        with self.core.store.transaction():
            text = f"the start of group {task.entity} was cancelled"
            self.core.outcomes.end_cancelled(task, text)
            if group is not None and recovery is not None and task.mode == str(recovery.number):
                self._end(group, recovery, "the start was cancelled")

    def _resume(self, task: Task) -> None:
        """Find out the states of the VMs of an interrupted start, which ``begin`` continues."""
        group = self.log.find(task.entity)
        if group is None or not group.starts:
            self.core.tasks.fail(task, RESTARTED)
            return
        vms, group_start = self.log.vms(group), self.starting.group_start
        group_start.keep(task, vms)
        self.core.spawn(group_start.settle(vms))

    def abandon(self, group: SiteGroup) -> None:
        """End the task of a start that a restart has interrupted, once the group is not served."""
        task = self.task_of(group)
        if task is not None and task not in self._carried_out:
            self.core.tasks.end_cancelled(task, by="a later failover")
