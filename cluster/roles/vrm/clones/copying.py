"""Volumes of clones: made by arrays in batches, and deleted if the order is given up."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Iterable, Sequence
from dataclasses import KW_ONLY, dataclass
from typing import Any

from cluster.roles.vrm.agents.array_client import ArrayClient, ArrayUnavailable, repeat_while_silent
from cluster.roles.vrm.clones.clients import CloneArrays
from cluster.roles.vrm.clones.orders import BARRED, SEALED, CloneOrder
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.snapshots.snapshot_log import VmSnapshot
from cluster.roles.vrm.tasks.tasks import Task
from fusion.errors import FusionError, Refused

#: Attempts to reach an array that does not answer.
ATTEMPTS = 10

#: Time that a copy of several clones should take, so that its progress shows.
BATCH_S = 5.0

#: First time limit of a copy; broken connections end earlier.
COPY_LIMIT_S = 600.0


@dataclass(eq=False)
class CloneVolumes:
    """Has arrays make the volumes of clones.

    An array that does not answer is asked again after ``retry_s``, which is also the time limit of
    requests that copy nothing.
    """

    core: Core
    _: KW_ONLY
    clones: CloneArrays
    arrays: ArrayClient
    retry_s: float

    async def make(
        self,
        image: VmSnapshot,
        order: CloneOrder,
        clones: Sequence[Vm],
        progress: Callable[[float], None],
    ) -> None:
        """Make all volumes of ``clones``; ``progress`` is called with the share that exists.

        Can be repeated. Raises ``FusionError`` if an array refuses, or stays silent.
        """
        spec, done = clones[0].spec, 0
        copying = spec.arrays[:1] if order.links_one else spec.arrays

        async def copy(array: str) -> None:
            nonlocal done
            async for count in self._copy(array, image, order, clones):
                done += count
                progress(done / (len(copying) * len(clones)))

        await _all(copy(array) for array in copying)
        if order.links_one and len(spec.volumes) > 1:
            await _all(self._create_empty(array, clones) for array in spec.arrays)

    async def _copy(
        self, array: str, image: VmSnapshot, order: CloneOrder, clones: Sequence[Vm]
    ) -> AsyncIterator[int]:
        """Make the volumes on ``array`` in batches, whose size follows from its speed.

        Yields the number of clones in each batch.
        """
        first, at_once = 0, len(clones) if order.linked else 1
        while first < len(clones):
            batch, began_s = clones[first : first + at_once], self.core.clock.now()
            await self._copy_batch(array, image, order, batch)
            took_s = self.core.clock.now() - began_s
            first += len(batch)
            yield len(batch)
            at_once = max(1, int(at_once * BATCH_S / max(took_s, BATCH_S / 8)))

    async def _copy_batch(
        self, array: str, image: VmSnapshot, order: CloneOrder, batch: Sequence[Vm]
    ) -> None:
        """Make a batch. If the array only takes long, it gets more time."""
        limit_s = self.retry_s if order.linked else COPY_LIMIT_S
        silences = 0
        while True:
            try:
                await self.clones.clone(array, image, order, batch, limit_s)
                return
            except ArrayUnavailable:
                if await self._answers(array):
                    limit_s *= 2
                elif (silences := silences + 1) == ATTEMPTS:
                    raise
            await self.core.clock.sleep(self.retry_s)

    async def _answers(self, array: str) -> bool:
        try:
            await self.arrays.datastores(array)
        except FusionError:
            return False
        return True

    async def _create_empty(self, array: str, clones: Sequence[Vm]) -> None:
        """Create the volumes on ``array`` that are missing."""
        refusals: dict[int, str] = {}

        async def create() -> None:
            refusals.update(await self.arrays.create_volumes(array, clones))

        await self._attempt(create)
        for reason in refusals.values():
            raise Refused(reason)

    async def seal(self, clones: Sequence[Vm]) -> None:
        """Have all arrays refuse late requests to make these volumes.

        This also makes their memory images valid. Raises ``FusionError``.
        """
        epochs = {vm.number: SEALED for vm in clones}

        async def fence(array: str) -> None:
            await self._attempt(lambda: self.arrays.fence(array, epochs))

        await _all(fence(array) for array in clones[0].spec.arrays)

    async def _attempt(self, request: Callable[[], Awaitable[object]]) -> None:
        """Send ``request`` until its array answers. Raises ``ArrayUnavailable`` after a while."""
        await repeat_while_silent(request, ATTEMPTS, clock=self.core.clock, gap_s=self.retry_s)

    async def delete(self, clones: Sequence[Vm], task: Task) -> None:
        """Delete the volumes of clones that are given up, and refuse late requests to make them.

        Returns once all arrays have confirmed it; ``task`` waits for those that are silent.
        """
        numbers = [vm.number for vm in clones]
        for array in clones[0].spec.arrays:
            while True:
                try:
                    await self.arrays.fence(array, dict.fromkeys(numbers, BARRED))
                    await self.arrays.delete_volumes(array, numbers)
                    break
                except FusionError:
                    self.core.tasks.set_wait_reason(task, f"waiting for storage {array}")
                    await self.core.clock.sleep(self.retry_s)


async def _all(requests: Iterable[Coroutine[Any, Any, None]]) -> None:
    """Carry out ``requests`` at once; raise the first error of any, and end the others."""
    try:
        async with asyncio.TaskGroup() as calls:
            for request in requests:
                calls.create_task(request)
    except ExceptionGroup as failures:
        raise failures.exceptions[0] from None
