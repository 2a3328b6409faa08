"""Service for network cards and GPUs of VMs."""

from __future__ import annotations

from collections.abc import Callable

from cluster.roles.vrm import messages
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hot_plug.cards import CardOrders
from cluster.roles.vrm.hot_plug.gpus import GpuOrders, gpus_of
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.configuration import RECONFIGURE
from cluster.rpc.errors import unary
from cluster.rpc.v1 import devices_pb2 as pb
from cluster.rpc.v1 import devices_pb2_grpc, vrm_pb2


class DevicesService(devices_pb2_grpc.DevicesServicer):
    """Starts orders about devices of VMs, and lists GPUs."""

    def __init__(self, core: Core, cards: CardOrders, gpus: GpuOrders) -> None:
        self._inventory = core.inventory
        self._tasks = core.tasks
        self._cards = cards
        self._gpus = gpus

    @unary
    async def AttachNic(self, request: pb.AttachNicOrder) -> vrm_pb2.Task:
        return self._once(
            request,
            lambda vm: self._cards.attach(
                vm, request.nic, request.request_id, at_restart=request.at_restart
            ),
        )

    @unary
    async def DetachNic(self, request: pb.DetachNicOrder) -> vrm_pb2.Task:
        return self._once(
            request,
            lambda vm: self._cards.detach(
                vm, request.nic, request.request_id, at_restart=request.at_restart
            ),
        )

    @unary
    async def AttachGpu(self, request: pb.AttachGpuOrder) -> vrm_pb2.Task:
        return self._once(request, lambda vm: self._gpus.attach(vm, request))

    @unary
    async def DetachGpu(self, request: pb.DetachGpuOrder) -> vrm_pb2.Task:
        return self._once(request, lambda vm: self._gpus.detach(vm, request.request_id))

    @unary
    async def ListGpus(self, request: pb.ListGpusQuery) -> pb.ListGpusAnswer:
        hosts = self._inventory.present_hosts
        if request.host:
            hosts = [self._inventory.host(request.host)]
        found = [gpus_of(self._inventory, host) for host in hosts]
        return pb.ListGpusAnswer(
            hosts=[each for each in found if each.HasField("gpus") or each.users]
        )

    def _once(
        self,
        request: pb.AttachNicOrder | pb.DetachNicOrder | pb.AttachGpuOrder | pb.DetachGpuOrder,
        start: Callable[[Vm], Task],
    ) -> vrm_pb2.Task:
        def begin() -> Task:
            return start(self._inventory.vm(request.vm))

        return messages.task_once(self._tasks, request.request_id, RECONFIGURE, None, begin)
