"""Execution of recommendations through the operations that operators use."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.balancing.disk_hosts import with_disks
from cluster.roles.vrm.balancing.failures import FailureWatch
from cluster.roles.vrm.balancing.recommendations import (
    DONE,
    EXPIRED,
    FAILED,
    MIGRATE,
    OPEN,
    POWER_ON,
    RecommendationLog,
)
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.fault_tolerance.build import PairParts
from cluster.roles.vrm.hosts.actions import HostAction, VmsOfHost
from cluster.roles.vrm.hosts.operations import HostOperations
from cluster.roles.vrm.interfaces.balancing import Balancing
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.migration.service import MigrationService
from cluster.roles.vrm.placement.rule_store import RuleStore
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.tasks import Task, TaskStatus
from cluster.rpc.v1.balancing_pb2 import Recommendation
from fusion.errors import FusionError, Refused
from fusion.hosts.states import HostState
from fusion.policy.balancing.disk_hosts import why_on
from fusion.vms.states import VmState


@dataclass(eq=False)
class Execution(Balancing):
    """Starts the task of each applied recommendation, once those that it depends on are done."""

    core: Core
    log: RecommendationLog
    _: KW_ONLY
    migration: MigrationService
    hosts: HostOperations
    rules: RuleStore
    pairs: PairParts

    def __post_init__(self) -> None:
        self.failures = FailureWatch(self.core, self.log)

    def apply(self, numbers: Iterable[int]) -> list[Recommendation]:
        """Apply recommendations with all that they depend on, in their order.

        VMs that have to share a host move together.

        Raises ``Refused`` if one of them is outdated; then none is applied.
        """
        wanted = self._with_dependencies(numbers)
        for record in wanted:
            if record.state == OPEN:
                why = self.outdated(record)
                if why:
                    raise Refused(f"recommendation {record.number} is outdated: {why}")
            elif record.state in (FAILED, EXPIRED):
                raise Refused(
                    f"recommendation {record.number} is outdated: it {_ended(record)}; 'fusion "
                    "drs run' generates new ones"
                )
        begun = [record for record in wanted if record.state == OPEN]
        with self.core.store.transaction():
            for record in begun:
                self.log.apply(record)
        for record in begun:
            self.core.spawn(self._carry_out(record))
        return wanted

    def resume(self) -> None:
        """Follow what was applied before a restart of the VRM."""
        for record in self.log.applied():
            self.core.spawn(self._carry_out(record))

    def expire(self, host: Host) -> None:
        """End the open recommendations that name ``host``, if it was removed."""
        for record in self.log.open() if host.removed else ():
            if host.name in (record.host, record.destination):
                self.log.end(record, EXPIRED, f"{host.name} was removed")

    def planned_moves(self) -> dict[Vm, Host]:
        found = {}
        for record in self.log.applied():
            vm = self.core.inventory.known_vm(record.vm) if record.action == MIGRATE else None
            if vm is not None and vm.host is self.core.inventory.recorded_host(record.host):
                found[vm] = self.core.inventory.recorded_host(record.destination)
        return found

    def outdated(self, record: Recommendation) -> str:
        """Return why ``record`` no longer fits the present state, or an empty string."""
        host = self.core.inventory.recorded_host(record.host)
        if host.removed:
            return f"{host.name} was removed"
        if record.action == POWER_ON:
            return "" if host.state is HostState.POWERED_OFF else f"{host.name} is {host.state}"
        if record.action != MIGRATE:
            disks = with_disks(self.core, [host])
            return why_on(disks) if disks else _why_unused(host)
        vm = self.core.inventory.known_vm(record.vm)
        if vm is None:
            return f"VM {record.vm_name} was deleted"
        if vm.host is not host:
            where = f"on {vm.host.name}" if vm.host is not None else str(vm.state)
            return f"VM {vm.name} is {where}, not on {host.name}"
        if vm.state is not VmState.RUNNING:
            return f"VM {vm.name} is {vm.state}"
        return _why_unused(host) or _why_unused(
            self.core.inventory.recorded_host(record.destination)
        )

    def _with_dependencies(self, numbers: Iterable[int]) -> list[Recommendation]:
        found: dict[int, Recommendation] = {}
        waiting = list(numbers)
        while waiting:
            record = self.log.find(waiting.pop())
            if record.number not in found:
                found[record.number] = record
                waiting += [each for each in record.depends_on if self.log.find(each).state != DONE]
                waiting += self._companions(record)
        return [found[number] for number in sorted(found)]

    def _companions(self, record: Recommendation) -> list[int]:
        """Return the open moves of VMs that have to share a host with that of ``record``."""
        vm = self.core.inventory.known_vm(record.vm) if record.action == MIGRATE else None
        if vm is None or not self.rules.unites:
            return []
        united = {each.id for each in self.rules.united_with(vm)}
        return [each.number for each in self.log.open(record.cluster) if each.vm in united]

    async def _carry_out(self, record: Recommendation) -> None:
        """Wait for the dependencies of ``record``, start its task, and record the outcome."""
        for number in record.depends_on:
            earlier = self.log.find(number)
            while earlier.ended_s < 0:
                await self.log.ended.wait()
            if earlier.state != DONE:
                self._end(
                    record,
                    FAILED,
                    f"it depends on recommendation {number}, which {_ended(earlier)}",
                )
                return
        task = self._task_of(record)
        if task is None:
            why = self.outdated(record)
            if why:
                self._end(record, EXPIRED, why)
                return
            with self.core.store.transaction():
                try:  # inside, since an exception that leaves a transaction ends the VRM
                    task = self._start(record)
                except FusionError as refusal:
                    self._end(record, FAILED, str(refusal))
                    return
                self.log.set_task(record, task.id)
        await self.core.tasks.wait_until_ended(task)
        done = task.status is TaskStatus.SUCCEEDED
        self._end(record, DONE if done else FAILED, task.reason)

    def _task_of(self, record: Recommendation) -> Task | None:
        if not record.task:
            return None
        kind = "vm.migrate" if record.action == MIGRATE else f"host.{record.action}"
        return self.core.tasks.recall(record.task, kind, record.vm or record.host, record.vm_name)

    def _start(self, record: Recommendation) -> Task:
        host = self.core.inventory.recorded_host(record.host)
        if record.action == MIGRATE:
            vm = self.core.inventory.vm(record.vm)
            destination = self.core.inventory.recorded_host(record.destination)
            to_standby = vm.pair is not None and vm.pair.standby is destination
            if to_standby and self.pairs.clearing.can_switch(vm):
                return self.pairs.orders.switch(vm, "")
            return self.migration.migrate(vm, destination)
        if record.action == POWER_ON:
            return self.hosts.start(host, HostAction.POWER_ON, VmsOfHost.REFUSE, "")
        return self.hosts.start(host, HostAction.POWER_OFF, VmsOfHost.MIGRATE, "", standby=True)

    def _end(self, record: Recommendation, state: str, outcome: str) -> None:
        with self.core.store.transaction():
            self.log.end(record, state, outcome)
            if state == FAILED:
                self.core.events.emit(
                    Severity.WARNING,
                    "drs.failed",
                    f"recommendation {record.number} ({record.why}) failed: {outcome}",
                    cluster=record.cluster,
                    host=record.host,
                    vm=record.vm,
                    task=record.task,
                )
            self.failures.note_end(record)
            if not self.core.inventory.cluster(record.cluster).planned:  # no later plan ends it
                self.failures.end_if_idle(record.cluster)
        if record.action == POWER_ON:
            self.core.hooks.switched_on(record.cluster)


def _why_unused(host: Host) -> str:
    """Return why no VM can leave or reach ``host``, or an empty string."""
    if host.withdrawn and host.state is HostState.NORMAL:
        return f"{host.name} is being taken out of service"
    return "" if host.state is HostState.NORMAL else f"{host.name} is {host.state}"


def _ended(record: Recommendation) -> str:
    """Return how ``record`` has ended, as the end of a sentence."""
    return f"has {record.state}" + (f" ({record.outcome})" if record.outcome else "")
