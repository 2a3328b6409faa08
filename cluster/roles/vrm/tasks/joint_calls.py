"""Batches of requests: items for one party that are requested together share one call."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable, Hashable, Sequence

from cluster.roles.vrm.tasks.spawn import Spawn
from fusion.errors import FusionError

#: Items of one call, and its outcome.
type _Batch[Item, Answer] = tuple[list[Item], asyncio.Future[Answer | FusionError]]


class JointCalls[Party: Hashable, Item, Answer]:
    """Sends ``call`` the items of all requests that arrive before it begins.

    A batch has ``at_most`` items, unless a single request has more. Each request gets the answer to
    its whole batch.
    """

    def __init__(
        self,
        call: Callable[[Party, Sequence[Item]], Awaitable[Answer]],
        *,
        at_most: int,
        spawn: Spawn,
    ) -> None:
        self._call = call
        self._at_most = at_most
        self._spawn = spawn
        self._next: dict[Party, _Batch[Item, Answer]] = {}  # not sent yet

    async def ask(self, party: Party, items: Sequence[Item]) -> Answer:
        """Return the answer to a batch with ``items``; raises the ``FusionError`` of its call."""
        batch = self._next.get(party)
        if batch is None or len(batch[0]) + len(items) > self._at_most:
            batch = self._next[party] = [], asyncio.get_running_loop().create_future()
            self._spawn(self._send(party, *batch))
        batch[0].extend(items)
        outcome = await asyncio.shield(batch[1])  # other requests wait for it, too
        if isinstance(outcome, FusionError):
            raise outcome.with_traceback(None)
        return outcome

    async def _send(
        self, party: Party, items: list[Item], outcome: asyncio.Future[Answer | FusionError]
    ) -> None:
        batch = self._next.get(party)
        if batch is not None and batch[1] is outcome:
            del self._next[party]
        try:
            outcome.set_result(await self._call(party, items))
        except FusionError as error:
            outcome.set_result(error)
