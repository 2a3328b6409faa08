"""Fencing: all older epochs of a VM are barred, and their leases end, before it runs elsewhere."""

from __future__ import annotations

import asyncio
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.agents.array_client import ArrayClient
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.events import Severity
from fusion.errors import FusionError


@dataclass(frozen=True, slots=True)
class _Request:
    """Lowest valid epoch of a VM on an array, and the seconds of leases left after its answer."""

    epoch: int
    remaining_s: asyncio.Future[float]


@dataclass(eq=False)
class Fencing:
    """Bars the old copies of VMs on their arrays, with one call per array for all that wait.

    An array that does not answer is called again until it does: without its answer an old copy may
    still write.
    """

    core: Core
    _: KW_ONLY
    arrays: ArrayClient
    retry_s: float

    def __post_init__(self) -> None:
        self._requests: dict[str, dict[int, _Request]] = {}  # open ones, by array and VM number

    async def fence(self, vm: Vm) -> None:
        """Return once no copy of ``vm`` of an epoch below its present one can act.

        By then every array of the VM has barred them durably, and all leases that they had at the
        last answer have ended.
        """
        await self.core.clock.sleep(await self.bar(vm))

    async def bar(self, vm: Vm) -> float:
        """Have all arrays of ``vm`` bar its older epochs; return the time that leases may last."""
        await self.core.hooks.settle_volumes(vm)
        requests = [self._request(array, vm) for array in vm.writable_arrays]
        return max([await answer for answer in requests])

    def _request(self, array: str, vm: Vm) -> asyncio.Future[float]:
        calling = array in self._requests
        request = _Request(vm.epoch, asyncio.get_running_loop().create_future())
        self._requests.setdefault(array, {})[vm.number] = request
        if not calling:
            self.core.spawn(self._call(array))
        return request.remaining_s

    async def _call(self, array: str) -> None:
        """Call ``array`` until it has answered for all VMs that wait for it."""
        waiting, silent = self._requests[array], False
        while waiting:
            sent = dict(waiting)
            try:
                remaining_s = await self.arrays.fence(
                    array, {number: request.epoch for number, request in sent.items()}
                )
            except FusionError as error:
                if not silent:
                    self._report_silence(array, len(sent), error)
                silent = True
                await self.core.clock.sleep(self.retry_s)
                continue
            silent = False
            for number, request in sent.items():
                request.remaining_s.set_result(remaining_s[number])
                if waiting[number] is request:
                    del waiting[number]
        del self._requests[array]

    def _report_silence(self, array: str, vms: int, error: FusionError) -> None:
        self.core.events.emit(
            Severity.ERROR,
            "vm.failover.waits",
            f"{vms} VM{'s' if vms != 1 else ''} cannot be fenced or restarted until "
            f"array {array} answers: {error}",
        )
