"""Service for fault tolerance."""

from __future__ import annotations

from collections.abc import Callable

from cluster.roles.vrm import messages
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.fault_tolerance.orders import PROTECT, SWITCH, UNPROTECT, PairOrders
from cluster.roles.vrm.inventory.pair_log import Pair
from cluster.roles.vrm.inventory.records import Host, Vm, name_of
from cluster.roles.vrm.tasks.tasks import Task
from cluster.rpc import convert
from cluster.rpc.errors import unary
from cluster.rpc.v1 import pairs_pb2 as pb
from cluster.rpc.v1 import pairs_pb2_grpc, vrm_pb2


class FaultToleranceService(pairs_pb2_grpc.FaultToleranceServicer):
    """Starts orders about standbys, and lists them."""

    def __init__(self, core: Core, orders: PairOrders) -> None:
        self._core = core
        self._inventory = core.inventory
        self._tasks = core.tasks
        self._pairs = core.pairs
        self._orders = orders

    @unary
    async def ProtectVm(self, request: pb.ProtectVmOrder) -> vrm_pb2.Task:
        def protect(vm: Vm, request_id: str) -> Task:
            host = self._host(request)
            settings = convert.pair_from_message(request.settings)
            return self._orders.protect(vm, host, settings, request_id)

        await self._core.wait_for_last_step(request.vm)
        return self._once(PROTECT, request, protect)

    @unary
    async def PlanProtection(self, request: pb.ProtectVmOrder) -> pb.ProtectionPlan:
        return self._orders.plan(
            self._inventory.vm(request.vm),
            self._host(request),
            convert.pair_from_message(request.settings),
        )

    @unary
    async def UnprotectVm(self, request: pb.PairOrder) -> vrm_pb2.Task:
        return self._once(UNPROTECT, request, self._orders.unprotect)

    @unary
    async def SwitchVm(self, request: pb.PairOrder) -> vrm_pb2.Task:
        return self._once(SWITCH, request, self._orders.switch)

    @unary
    async def ListPairs(self, request: pb.ListPairsQuery) -> pb.ListPairsAnswer:
        numbers = {self._inventory.vm(name).number for name in request.vms}
        found = [pair for pair in self._pairs.all() if not numbers or pair.vm.number in numbers]
        return pb.ListPairsAnswer(pairs=map(_entry, found))

    def _host(self, request: pb.ProtectVmOrder) -> Host | None:
        return self._inventory.host(request.host) if request.host else None

    def _once(
        self,
        kind: str,
        request: pb.ProtectVmOrder | pb.PairOrder,
        start: Callable[[Vm, str], Task],
    ) -> vrm_pb2.Task:
        return messages.task_once(
            self._tasks,
            request.request_id,
            kind,
            request.vm,
            lambda: start(self._inventory.vm(request.vm), request.request_id),
        )


def _entry(pair: Pair) -> pb.Pair:
    return pb.Pair(
        vm=pair.vm.id,
        vm_name=pair.vm.name,
        primary=name_of(pair.vm.host),
        standby="" if pair.is_alone else name_of(pair.standby),
        phase=pair.phase,
        reason=pair.reason,
        settings=convert.pair_to_message(pair.vm.spec.fault_tolerance),
        figures=pair.figures,
        since_s=pair.since_s,
        takeovers=pair.takeovers,
        changes=[pb.PairChange(phase=each.phase, at_s=each.at_s) for each in pair.history()],
    )
