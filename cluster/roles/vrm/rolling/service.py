"""Requests of operators about rolling maintenance."""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass
from functools import cached_property
from typing import TYPE_CHECKING

from cluster.roles.vrm import messages
from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hosts.operations import HostOperations
from cluster.roles.vrm.migration.planner import MigrationPlanner
from cluster.roles.vrm.placement.placer import Placer
from cluster.roles.vrm.rolling.conditions import RollConditions
from cluster.roles.vrm.rolling.procedure import RollProcedure
from cluster.roles.vrm.rolling.records import RollLog, RollRecord
from cluster.roles.vrm.rolling.refusals import busy_sentence, why_refused
from cluster.roles.vrm.tasks.tasks import CANCELLING, Task
from cluster.rpc.errors import unary
from cluster.rpc.rolling import ROLL, entity_of
from cluster.rpc.v1 import rolling_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.rolling_pb2_grpc import RollingMaintenanceServicer
from fusion.errors import Refused

if TYPE_CHECKING:
    from cluster.roles.vrm.rolling.planner import RollPlanner


@dataclass(eq=False)
class RollingMaintenance(RollingMaintenanceServicer):
    """Plans, starts, resumes and cancels rolls."""

    core: Core
    _: KW_ONLY
    log: RollLog
    migrations: MigrationPlanner
    placer: Placer
    conditions: RollConditions
    hosts: HostOperations
    resync: HostResync

    @cached_property
    def planner(self) -> RollPlanner:
        """Imported and made for the first roll, which most runs never have."""
        from cluster.roles.vrm.rolling.planner import RollPlanner

        return RollPlanner(
            self.core, conditions=self.conditions, migrations=self.migrations, placer=self.placer
        )

    @unary
    async def RollHosts(self, request: pb.RollOrder) -> vrm_pb2.Task:
        tasks, request_id = self.core.tasks, request.request_id
        plan = pb.RollPlan() if tasks.of_request(request_id) else await self._plan(request)
        name = entity_of(request)
        return messages.task_once(tasks, request_id, ROLL, name, lambda: self._start(request, plan))

    @unary
    async def PlanRoll(self, request: pb.RollOrder) -> pb.RollPlan:
        if not self.resync.over:
            raise Refused("the VRM has just restarted; try again once all hosts have reported")
        return await self.planner.plan(request)

    @unary
    async def ListRolls(self, request: pb.ListRollsQuery) -> pb.ListRollsAnswer:
        rolls = (it for it in self.log.all() if it.task.ended_s < 0 or not request.under_way)
        return pb.ListRollsAnswer(rolls=rolls)

    def resume(self, task: Task) -> None:
        self._begin(self.log.open(task))

    async def cancel(self, task: Task) -> None:
        """Have the roll end once its present host is in use again."""
        self.core.tasks.check_cancellable(task)
        self.core.tasks.set_mode(task, CANCELLING)

    async def _plan(self, order: pb.RollOrder) -> pb.RollPlan:
        await self.resync.wait()  # before, the hosts of VMs are not certain
        return await self.planner.plan(order)

    def _start(self, order: pb.RollOrder, plan: pb.RollPlan) -> Task:
        if plan.obstacles:
            raise Refused(why_refused(plan, self.core.inventory.datacenter))
        for host in self.planner.chosen(order):  # another order may have come meanwhile
            if self.log.is_under_way(host.spec.cluster):
                raise Refused(busy_sentence(host.spec.cluster))
        record = self.log.add(order, plan)
        self._begin(record)
        return record.task

    def _begin(self, record: RollRecord) -> None:
        self.core.tasks.unlock(record.task)
        self.core.spawn(self._run(record))

    async def _run(self, record: RollRecord) -> None:
        await self.resync.wait()
        await RollProcedure(self.core, record, hosts=self.hosts, conditions=self.conditions).run()
        del self.log.under_way[record.task]
