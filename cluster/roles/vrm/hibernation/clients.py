"""Clients for hibernation: requests to hosts, and hand-overs at home arrays."""

from __future__ import annotations

from cluster.roles.vrm.agents.client import AgentClient
from cluster.roles.vrm.inventory.image_orders import ImageOrder
from cluster.rpc.v1 import agent_pb2


class ImageOrderClient(AgentClient):
    """Requests about orders to hibernate VMs and to wake them."""

    numbering = "image-"

    async def hibernate(self, order: ImageOrder) -> None:
        """Have the host of ``order`` pause the guest and write its memory."""
        request = agent_pb2.HibernateVmRequest(
            vm=order.vm.id,
            order=order.id,
            epoch=order.epoch,
            image_epoch=order.epoch_after,
            epoch_back=order.epoch_back,
        )
        await self._call(order.place, lambda stub: stub.HibernateVm, request, changes_owner=True)

    async def wake(self, order: ImageOrder) -> None:
        """Have the host of ``order`` reserve room and read the image."""
        for error in (await self.core.swap_files.allocate([order.vm])).values():
            raise error
        request = agent_pb2.WakeVmRequest(
            order=order.id,
            image_epoch=order.epoch,
            domain=self._domain(order.vm, order.epoch_after),
            linked=self.core.linked_clones.is_linked(order.vm),
        )
        await self._call(order.place, lambda stub: stub.WakeVm, request, changes_owner=True)

    async def cancel(self, order: ImageOrder) -> None:
        """Cancel ``order``. Raises ``Refused`` if its array decides already."""
        request = agent_pb2.CancelImageOrderRequest(vm=order.vm.id, order=order.id)
        await self._call(order.place, lambda stub: stub.CancelImageOrder, request)

    async def follow(self, order: ImageOrder) -> agent_pb2.ImageOrderProgress:
        """Return the progress of ``order``, at its end or after a heartbeat interval.

        Raises ``NotFound`` if the host's process has no such order, and ``AgentUnavailable``.
        """
        request = agent_pb2.FollowImageOrderRequest(order=order.id)
        return await self._ask(order.place, lambda stub: stub.FollowImageOrder, request)
