"""Tests of a recovery: clones of the newest copy start in a separate network, and are removed."""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass, replace

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.roles.vrm.clones.clones import Changes
from cluster.roles.vrm.clones.orders import CloneOrder
from cluster.roles.vrm.clones.procedure import CLONE
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.site_replication.copies import GroupCopies
from cluster.roles.vrm.sites.group_log import GroupLog, SiteGroup
from cluster.roles.vrm.sites.isolation import IsolatedNetworks
from cluster.roles.vrm.sites.recovery_log import RecoveryLog, described
from cluster.roles.vrm.sites.starting import OrderedStart, StartOrder
from cluster.roles.vrm.sites.stopping import GroupStop, is_at_rest
from cluster.roles.vrm.tasks.kinds import RESTARTED
from cluster.roles.vrm.tasks.tasks import Task, TaskStatus
from cluster.roles.vrm.vms.group_start import summary
from cluster.rpc.convert import vm_to_message
from cluster.rpc.v1.recoveries_pb2 import Recovery
from fusion.availability.sites import RecoveryKind
from fusion.base.reasons import about, caused_by
from fusion.errors import FusionError, InvalidInput, Refused
from fusion.policy.sites import SiteRole
from fusion.vms.boot_needs import vms_of_need
from fusion.vms.clones import CloneSettings

#: Kind of the tasks.
TEST = "site.test"

#: Longest time for which the VMs of a test are kept.
LONGEST_S = 86_400.0

#: Heartbeats that a failover waits for the room which the VMs of a test take.
WAY = 4

#: Longest name of a VM.
_NAME = 63


@dataclass(eq=False)
class RecoveryTests:
    """Carries out tests. Copies go on arriving meanwhile, and the other site takes no part.

    VMs and port groups of a test have names that begin with ``test-`` and the number of its task,
    by which they are found after a restart of the VRM.
    """

    core: Core
    _: KW_ONLY
    log: GroupLog
    copies: GroupCopies
    recoveries: RecoveryLog
    starting: OrderedStart
    stopping: GroupStop
    networks: IsolatedNetworks

    def __post_init__(self) -> None:
        self._called_off: dict[Task, str] = {}  # with the party that did so
        self.core.kinds.register(TEST, self._resume, self._cancel)

    def begin(self, group: SiteGroup, request_id: str, keep_s: float = 0.0) -> Task:
        """Begin a test, whose VMs run for ``keep_s`` once all have started.

        Raises ``InvalidInput`` and ``Refused``.
        """
        if not 0.0 <= keep_s <= LONGEST_S:
            raise InvalidInput("keep: test VMs can be kept for a day at most")
        site, copy = self.log.partner().name, self.copies.newest(group.name)
        if group.seat.role is SiteRole.SERVING:
            raise Refused(f"group {group.name} is active at this site; test its copies at {site}")
        if group.seat.role is not SiteRole.FOLLOWING or self.copies.is_served(group.name):
            raise Refused(f"group {group.name} is moving between sites; test it once copies arrive")
        if copy is None:
            raise Refused(f"there is no complete copy of group {group.name} here yet")
        if (other := self._task_of(group)) is not None:
            raise Refused(f"task {other.id} is already testing group {group.name}")
        with self.core.store.transaction():
            task = self.core.tasks.open(TEST, group.name, group.name, request_id)
            self.core.tasks.unlock(task)
            recovery = self.recoveries.open(
                group.name,
                RecoveryKind.TEST,
                group.seat.number,
                began_s=task.started_s,
                copy_s=copy.instant_s,
            )
        if self._vms(task) or self.networks.names(_prefix(task)):  # they would be removed
            why = f"names starting with {_prefix(task)} are already in use; try again"
            self._end(task, recovery, why)
        else:
            self.core.spawn(self._carry_out(task, group, recovery, keep_s))
        return task

    async def make_way(self, group: SiteGroup, *, patient: bool = False) -> None:
        """End the test of a group. Wait briefly for its VMs to stop, or ``patient``ly for all."""
        task = self._task_of(group)
        if task is None:
            return
        self._call_off(task, "a change to the group")
        with suppress(TimeoutError):
            async with self.core.clock.timeout(None if patient else WAY * self.core.interval_s):
                await self.core.tasks.wait_until_ended(task)

    async def _carry_out(
        self, task: Task, group: SiteGroup, recovery: Recovery, keep_s: float
    ) -> None:
        try:
            vms = await self._clone(task, group, recovery)
            await self._start(task, group, recovery, vms)
            await self._keep(task, keep_s)
            why = recovery.problem
        except FusionError as failure:
            why = str(failure)
        await self._remove(task, recovery, why)

    async def _clone(self, task: Task, group: SiteGroup, recovery: Recovery) -> dict[str, Vm]:
        """Return clones of the VMs of the newest copy that are to run, by the names of these."""
        copy, prefix = self.copies.newest(group.name), _prefix(task)
        if copy is None or self.copies.is_served(group.name):
            raise Refused("the copy no longer exists")
        recovery.copy_s, orders = copy.instant_s, dict[str, Task]()
        vms = [vm for vm in copy.vms if vm.name not in group.settings.stopped]
        clone_names = {
            vm.name: prefix + (vm.name if len(prefix + vm.name) <= _NAME else vm.id) for vm in vms
        }
        for vm in vms:
            needs = tuple(_need_of_clone(need, clone_names, prefix) for need in vm.spec.boot_needs)
            spec = replace(vm.spec, vnics=self.networks.cards(vm.spec, prefix), boot_needs=needs)
            changes = Changes(vm_to_message(spec), FieldMask(paths=["vnics", "boot_needs"]))
            settings = CloneSettings(clone_names[vm.name], is_test=True)
            orders[vm.name] = self.copies.clone(group.name, vm, settings, "", changes)
        while task not in self._called_off and not all(each.ended for each in orders.values()):
            await self.core.clock.sleep(self.core.interval_s / 2)
        if task in self._called_off:
            raise Refused("it was cancelled")
        for name, order in orders.items():
            if order.status is not TaskStatus.SUCCEEDED:
                raise Refused(about(name, order.reason))
        inventory = self.core.inventory
        return {name: vm for name, e in orders.items() for vm in CloneOrder.of(e).clones(inventory)}

    async def _start(
        self, task: Task, group: SiteGroup, recovery: Recovery, vms: dict[str, Vm]
    ) -> None:
        await self.starting.group_start.starter.resync.wait()
        lacking = self.starting.room.lacking([*vms.values()])
        if lacking:
            raise Refused(summary(lacking, len(vms)))

        def stuck(why: str) -> None:
            recovery.problem = why

        recovery.served_s = self.core.clock.now()
        order = StartOrder(
            task,
            recovery,
            vms,
            group.settings.order,
            answers=lambda vm: vm.works and not vm.lacks_boot_needs,
            wanted=lambda: not (recovery.problem or task in self._called_off),
            stuck=stuck,
        )
        if not await self.starting.start(order, recovery.served_s - recovery.began_s):
            raise Refused(recovery.problem or "it was cancelled")
        self.recoveries.end(recovery)

    async def _keep(self, task: Task, keep_s: float) -> None:
        until_s = self.core.clock.now() + keep_s
        while task not in self._called_off and (left_s := until_s - self.core.clock.now()) > 0:
            self.core.tasks.set_wait_reason(
                task, f"VMs {_prefix(task)}* are running; cancel the task to end the test"
            )
            await self.core.clock.sleep(min(left_s, self.core.interval_s))

    async def _remove(self, task: Task, recovery: Recovery | None, why: str) -> None:
        """Remove everything of a test, and end it; it has failed if there is a reason ``why``."""
        self.core.tasks.lock(task)
        self.core.tasks.set_wait_reason(task, "its VMs are being removed")
        await self._end_clone_orders(task)
        left = ""
        while vms := self._vms(task):
            await self.stopping.switch_off(vms, lambda: True)
            try:
                for vm in vms:
                    if not vm.deleted and is_at_rest(vm):
                        self.stopping.lifecycle.delete(vm, "")
            except Refused as refusal:
                if all(map(is_at_rest, vms)) and left == str(refusal):
                    break  # an operator has made something of it
                left = str(refusal)
                await self.core.clock.sleep(WAY * self.core.interval_s)
            else:
                left = ""
        try:
            self.networks.remove(_prefix(task))
        except FusionError as refusal:
            left = left or str(refusal)
        if left:
            self._called_off.pop(task, None)
            why = f"not everything named {_prefix(task)}* could be removed: {left}"
        self._end(task, recovery, why)

    async def _end_clone_orders(self, task: Task) -> None:
        numbers = {vm.number for vm in self._vms(task)}
        orders = [
            each
            for each in self.core.tasks.under_way()
            if each.kind == CLONE and CloneOrder.of(each).first in numbers
        ]
        for order in orders:
            with suppress(Refused):  # it is nearly complete
                await self.copies.clones.procedure.cancel(order)
        for order in orders:
            await self.core.tasks.wait_until_ended(order)

    def _end(self, task: Task, recovery: Recovery | None, why: str) -> None:
        by = self._called_off.pop(task, "")
        with self.core.store.transaction():
            if recovery is not None:
                self.recoveries.end(recovery, why)
            if why and by:
                self.core.tasks.end_cancelled(task, by=by)
            elif why or recovery is None:
                self.core.outcomes.fail(
                    task, caused_by(f"the test of group {task.entity} failed: {why}", why)
                )
            else:
                text = (
                    f"group {task.entity} was started in an isolated network, from a copy that "
                    f"was {recovery.began_s - recovery.copy_s:.0f} s old: {described(recovery)}; "
                    "the test VMs have been removed"
                )
                self.core.outcomes.succeed(task, text)

    def _vms(self, task: Task) -> list[Vm]:
        prefix = _prefix(task)
        return [vm for vm in self.core.inventory.vms.values() if vm.name.startswith(prefix)]

    def _task_of(self, group: SiteGroup) -> Task | None:
        tasks = self.core.tasks.under_way()
        return next((e for e in tasks if e.kind == TEST and e.entity == group.name), None)

    async def _cancel(self, task: Task) -> None:
        self.core.tasks.check_cancellable(task)
        self._call_off(task, "the operator")

    def _call_off(self, task: Task, by: str) -> None:
        self._called_off.setdefault(task, by)
        self.core.tasks.lock(task)

    def _resume(self, task: Task) -> None:
        """Remove what an interrupted test has left."""
        recovery, vms = self.recoveries.under_way(task.entity, test=True), self._vms(task)
        group_start = self.starting.group_start
        group_start.keep(task, [vm for vm in vms if vm.host is not None])

        async def remove() -> None:
            await self.core.clock.sleep(self.core.interval_s)  # for hosts to report their VMs
            await group_start.settle(vms)
            await self._remove(task, recovery, f"{RESTARTED}; try again")

        self.core.spawn(remove())


def _need_of_clone(need: str, clone_names: Mapping[str, str], prefix: str) -> str:
    """Return a boot need that the clones of a test meet as their group would meet ``need``."""
    members = vms_of_need(need, clone_names)
    if not members:
        return need  # only a VM of this site can meet it, as after a real failover
    keep_their_names = all(clone_names[vm] == prefix + vm for vm in members)
    return prefix + need if keep_their_names else clone_names[members[0]]


def _prefix(task: Task) -> str:
    return f"test-{task.number}-"
