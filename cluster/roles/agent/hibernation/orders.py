"""Orders about memory images on the hosts of a process: hibernations, wakes, and snapshots."""

from __future__ import annotations

import asyncio
from collections import OrderedDict
from collections.abc import Callable
from typing import Protocol

from cluster.roles.agent.hibernation.progress import OrderProgress
from cluster.roles.agent.migration.context import MigrationContext
from cluster.roles.agent.vms.starter import parse_vm_number
from cluster.rpc.v1 import agent_pb2 as pb
from cluster.rpc.v1.images_pb2_grpc import ImagesStub
from cluster.runtime.network import Stubs
from fusion.errors import InvalidInput, NotFound, Refused
from fusion.vms.states import VmState

#: Number of orders whose outcomes are kept.
KEPT = 256


class ImageOrder(Protocol):
    """An order with a name, on ``host``; its outcome is in ``progress``."""

    order: str
    host: str
    progress: OrderProgress
    state_after_cancel: VmState  # of its VM

    async def run(self) -> None:
        """Carry the order out."""

    def cancel(self) -> None:
        """End the order without an effect. Raises ``Refused`` if it is too late."""


class ImageOrders:
    """Carries out orders, each in a task of the agent, and keeps their outcomes.

    The first order imports its procedure, since most runs have none.
    """

    def __init__(self, context: MigrationContext, images: Stubs[ImagesStub]) -> None:
        self._context = context
        self._images = images
        self._known: OrderedDict[str, ImageOrder] = OrderedDict()
        self._tasks: dict[str, asyncio.Task[None | None]] = {}

    def hibernate(self, message: pb.HibernateVmRequest) -> VmState:
        """Pause a VM and begin to hibernate it. Raises ``FusionError`` if that is impossible."""
        from cluster.roles.agent.hibernation.hibernating import Hibernation, HibernationEpochs

        if message.order in self._known:
            return VmState.HIBERNATING
        host, vm = message.command.host, parse_vm_number(message.vm)
        epochs = HibernationEpochs(message.epoch, message.image_epoch, message.epoch_back)
        if not message.order or not 0 < epochs.now < epochs.image < epochs.back:
            raise InvalidInput(f"VM {message.vm}: a command needs a name and increasing epochs")
        copy = self._context.copies.get(host, vm)
        if copy is None:
            raise NotFound(f"VM {message.vm} is not on host {host}; locate the VM first")
        if copy.epoch != epochs.now:
            raise Refused(
                f"{copy} is at epoch {copy.epoch} on host {host}, but the hibernation was for "
                f"epoch {epochs.now}"
            )
        if not copy.until_s:
            raise Refused(f"{copy} has no volume on an array that could store its memory")
        self.begin(
            Hibernation(
                message.order,
                copy,
                epochs=epochs,
                incarnation=message.command.incarnation,
                context=self._context,
                images=self._images,
            )
        )
        return VmState.HIBERNATING

    def wake(self, message: pb.WakeVmRequest, check: Callable[[], None]) -> VmState:
        """Reserve room for a VM and begin to wake it. Raises ``FusionError`` without room.

        ``check`` raises ``Refused`` once the VRM has given its requests up.
        """
        from cluster.roles.agent.hibernation.waking import Wake

        if message.order not in self._known:
            if not message.order:
                raise InvalidInput(f"VM {message.domain.vm}: a command needs a name")
            self.begin(Wake(message, check, self._context, self._images))
        return VmState.RESUMING

    async def cancel(self, message: pb.CancelImageOrderRequest) -> VmState:
        """Cancel an order, and return once it has ended. Raises ``NotFound`` and ``Refused``."""
        found = self._find(message.order)
        found.cancel()
        await found.progress.ended.wait()
        return found.state_after_cancel

    async def follow(self, order: str) -> pb.ImageOrderProgress:
        """Return the progress of an order at its end, or after a heartbeat interval."""
        progress = self._find(order).progress
        try:
            async with self._context.clock.timeout(self._context.interval_s):
                await progress.ended.wait()
        except TimeoutError:
            pass
        self._find(order)  # its host may have lost its power
        return progress.message()

    def end(self, host: str) -> None:
        """Drop all orders of ``host``, which has lost its power."""
        for order, found in list(self._known.items()):
            if found.host == host:
                del self._known[order]
                task = self._tasks.pop(order, None)
                if task is not None:
                    task.cancel()

    def begin(self, order: ImageOrder) -> None:
        """Carry out ``order`` in a task, which ends with the power of its host."""
        self._known[order.order] = order
        task = self._tasks[order.order] = self._context.background.start(
            f"command {order.order}", order.run(), host=order.host
        )
        task.add_done_callback(lambda _: self._tasks.pop(order.order, None))
        while len(self._known) > KEPT and next(iter(self._known)) not in self._tasks:
            self._known.popitem(last=False)

    def _find(self, order: str) -> ImageOrder:
        found = self._known.get(order)
        if found is None:
            raise NotFound(f"command {order!r} is unknown here; the home array has its outcome")
        return found
