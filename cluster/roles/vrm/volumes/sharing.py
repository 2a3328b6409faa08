"""Shared volumes for other capabilities of the VRM."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import KW_ONLY, dataclass, replace
from functools import partial

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.volumes.orders import VolumeOrders
from cluster.roles.vrm.volumes.shared_arrays import SharedArrays
from cluster.roles.vrm.volumes.volume_log import FoundVolume, VolumeLog, VolumeState
from cluster.rpc.reservations import reservation_from_message
from fusion.errors import FusionError, InvalidInput, NotFound, Refused
from fusion.spec import VolumeSpec
from fusion.storage.reservations import Reservation

#: Orders that may fail, and heartbeat intervals for which an order may be refused, until a volume
#: is given up. After a restart of the VRM, earlier orders are still being finished.
FAILURES, PATIENCE = 3, 120


@dataclass(eq=False)
class SharedVolumes:
    """Provides volumes for groups of VMs, and reads their reservations."""

    core: Core
    _: KW_ONLY
    log: VolumeLog
    orders: VolumeOrders
    arrays: SharedArrays

    def find(self, name: str) -> FoundVolume:
        """Return a shared volume. Raises ``NotFound``, and ``InvalidInput`` for another one."""
        found = self.log.find(name)
        if not found.spec.shared:
            raise InvalidInput(
                f"volume {found.title} is not shared; create a shared one with 'fusion volume "
                "create --shared'"
            )
        return found

    async def reservation(self, name: str) -> Reservation:
        """Return the reservation of a volume, as its array has it. Raises ``FusionError``."""
        return reservation_from_message(await self.arrays.reservation(self.find(name)))

    async def provide(self, name: str, wanted: VolumeSpec, vms: Sequence[Vm]) -> None:
        """Create a shared volume unless it exists, and attach it to those ``vms`` that lack it.

        Raises ``FusionError``; then some of the VMs may have it.
        """
        await self._order(partial(self._create, name, wanted), partial(self._exists, name))
        attachments = (self._attach(name, vm) for vm in vms)
        for outcome in await asyncio.gather(*attachments, return_exceptions=True):
            if outcome is not None:
                raise outcome

    def _create(self, name: str, wanted: VolumeSpec) -> Task:
        """Begin one attempt; the datastore may have been closed since the last one."""
        spec = self.orders.datastores.catalog.on_open_datastore(wanted)
        return self.orders.create(name, replace(spec, shared=True), "")

    def _exists(self, name: str) -> bool:
        """Return whether a volume exists. Raises ``Refused`` while that is about to change."""
        try:
            found = self.find(name)
        except NotFound:
            return False
        if found.state in (VolumeState.CREATING, VolumeState.DELETING):
            raise Refused(f"volume {found.title} is {found.state}")
        return True

    async def _attach(self, name: str, vm: Vm) -> None:
        attach = partial(self.orders.attach, name, vm, "", launching=True)
        await self._order(attach, lambda: vm.deleted or vm in self.find(name).vms)

    async def _order(self, begin: Callable[[], Task], done: Callable[[], bool]) -> None:
        """Give an order until its work is ``done``. Raises the last reason why it is not."""
        failures = refusals = 0
        reason = ""
        while True:
            try:
                if done():
                    return
                task = begin() if failures < FAILURES else None
            except Refused:
                refusals += 1
                if refusals == PATIENCE:
                    raise
                await self.core.clock.sleep(self.core.interval_s)
                continue
            if task is None:
                raise FusionError(reason)
            await self.core.tasks.wait_until_ended(task)
            failures, reason = failures + 1, task.reason
