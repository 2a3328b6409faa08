"""The VRM as hosts ask it for clients of libvirt."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Coroutine
from contextlib import AbstractAsyncContextManager
from typing import Any

import grpc

from cluster.frontends.libvirt.machines import Refused, Unreachable
from cluster.frontends.libvirt.protocol.errors import Code, LibvirtError
from cluster.rpc.errors import NO_ANSWER, management_refusal
from cluster.rpc.v1 import vrm_pb2 as pb
from cluster.rpc.v1.common_pb2 import STOP_MODE_FORCE, STOP_MODE_SAFE
from cluster.rpc.v1.snapshots_pb2_grpc import VmSnapshotsStub
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network, Stubs
from cluster.runtime.parties import VRM

#: Wall time until a question counts as unanswered, and until a task does.
_ANSWER_S, _TASK_S = 10.0, 600.0

_CODES = {
    grpc.StatusCode.NOT_FOUND: Code.NO_DOMAIN,
    grpc.StatusCode.INVALID_ARGUMENT: Code.INVALID_ARGUMENT,
}


class VrmStubs:
    """Services of the VRM, by names that tell what they are about."""

    def __init__(self, network: Network) -> None:
        self._vrm, self._volumes = Stubs(network, VrmStub), Stubs(network, VolumesStub)
        self._snapshots = Stubs(network, VmSnapshotsStub)

    @property
    def vms(self) -> VrmStub:
        return self._vrm[VRM]

    @property
    def volumes(self) -> VolumesStub:
        return self._volumes[VRM]

    @property
    def snapshots(self) -> VmSnapshotsStub:
        return self._snapshots[VRM]


#: Method of a service that is asked.
Method = Callable[[VrmStubs], Callable[..., Any]]


class Manager:
    """Sends orders, and waits for their tasks.

    All methods raise ``Refused`` with the sentence of the VRM, ``LibvirtError`` for wrong names and
    values, and ``Unreachable`` if the VRM does not answer. Calls take place in ``loop``, that of
    ``network``, which may belong to another thread; without one, in the loop of the caller.
    """

    def __init__(
        self,
        network: Network,
        loop: asyncio.AbstractEventLoop | None,
        *,
        clock: Clock,
        speed: float,
        new_id: Callable[[], str],
    ) -> None:
        """Emulated time passes at ``speed``. ``new_id`` returns another text for each request."""
        self._stubs = VrmStubs(network)
        self.loop = loop
        self.clock = clock
        self.speed = speed
        self.new_id = new_id

    def within(self, wall_s: float) -> AbstractAsyncContextManager[object]:
        """Limit a block, as ``Clock.timeout`` does, to a wall time."""
        return self.clock.timeout(wall_s * self.speed)

    async def ask(self, method: Method, request: object) -> Any:
        """Return the answer to ``request``."""

        async def answer() -> Any:
            return await method(self._stubs)(request, timeout=_ANSWER_S * self.speed)

        return await self._there(answer())

    async def do(self, method: Method, request: object) -> pb.Task:
        """Give an order, and return its task once that has succeeded."""
        return await self.end(await self.ask(method, request))

    async def end(self, task: pb.Task) -> pb.Task:
        """Return ``task`` once it has succeeded."""
        request = pb.WatchTaskRequest(id=task.id)

        async def last_step() -> pb.Task:
            last = task
            async for step in self._stubs.vms.WatchTask(request, timeout=_TASK_S * self.speed):
                last = step
            return last

        last = await self._there(last_step())
        if last.status != pb.TASK_STATUS_SUCCEEDED:
            raise Refused(last.reason or f"task {last.id} did not succeed")
        return last

    async def vm(self, vm: str) -> pb.Vm:
        """Return a VM as the VRM has it."""
        query = pb.ListVmsQuery(vms=[vm], without_use=True)
        found: pb.Vm = (await self.ask(lambda vrm: vrm.vms.ListVms, query)).vms[0]
        return found

    def order(self, vm: str, *, host: str = "", forced: bool = False) -> pb.VmOrder:
        """Return an order for ``vm``, which starts on ``host`` if that is given."""
        mode = STOP_MODE_FORCE if forced else STOP_MODE_SAFE
        return pb.VmOrder(request_id=self.new_id(), vm=vm, mode=mode, host=host)

    async def _there[Answer](self, work: Coroutine[Any, Any, Answer]) -> Answer:
        """Return the result of ``work`` in the event loop of the network."""
        try:
            if self.loop is None or asyncio.get_running_loop() is self.loop:
                return await work
            return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(work, self.loop))
        except grpc.aio.AioRpcError as failure:
            if failure.code() in NO_ANSWER:
                why = management_refusal(failure) or "the VRM is not responding"
                raise Unreachable(why) from failure
            text = failure.details() or failure.code().name
            if failure.code() in _CODES:
                raise LibvirtError(_CODES[failure.code()], text) from failure
            raise Refused(text) from failure
