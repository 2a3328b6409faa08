"""Execution of each request once, even if it is repeated or its caller stops waiting."""

from __future__ import annotations

import asyncio
from collections import OrderedDict
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Any

from cluster.roles.agent.host.host_group import PoweredOff
from fusion.errors import FusionError


@dataclass(frozen=True, slots=True)
class CommandKey:
    """Identity of a request. A new incarnation of a host has received none yet."""

    host: str
    incarnation: int
    request_id: str


class Commands:
    """Requests under way, and the answers to the last ``kept`` of them.

    Each request runs in a task that the role owns: gRPC cancels a handler when its caller's time
    limit ends, and a request must not stop half-way because of that.
    """

    def __init__(self, kept: int = 4096) -> None:
        self._kept = kept
        self._outcomes: OrderedDict[CommandKey, asyncio.Future[Any]] = OrderedDict()
        self._joint: dict[asyncio.Task[Any], None] = {}  # work for several requests

    def has(self, key: CommandKey) -> bool:
        """Return whether this request is under way, or was answered recently."""
        return key in self._outcomes

    async def run_once[Reply](self, key: CommandKey, work: Callable[[], Awaitable[Reply]]) -> Reply:
        """Return the answer of ``work``, started now or joined if ``key`` is known already.

        Raises the ``FusionError`` that it raised, and ``PoweredOff`` if it was cancelled by
        ``cancel``.
        """
        known = self._outcomes.get(key)
        if known is None:
            known = self._outcomes[key] = asyncio.create_task(_outcome(work))
            self._drop_oldest()
        try:
            outcome: Reply | FusionError = await asyncio.shield(known)
        except asyncio.CancelledError:
            if known.cancelled():
                raise PoweredOff(key.host) from None
            raise
        if isinstance(outcome, FusionError):
            raise outcome.with_traceback(None)
        return outcome

    async def run_together[Reply](
        self,
        keys: Sequence[CommandKey],
        work: Callable[[], Awaitable[Sequence[Reply | FusionError | None]]],
    ) -> Sequence[Reply | FusionError | None]:
        """Return the outcomes of ``work``, one for each of ``keys``, which are new.

        ``None`` stands for a request that was not carried out: it is new when it comes again.
        ``cancel`` has no effect on work that has begun for several hosts, which has to check itself
        whether they still have power.
        """
        loop = asyncio.get_running_loop()
        outcomes = {key: loop.create_future() for key in keys}
        self._outcomes.update(outcomes)
        self._drop_oldest()
        task = asyncio.create_task(self._settle(outcomes, work))
        self._joint[task] = None
        task.add_done_callback(self._joint.pop)
        return await asyncio.shield(task)

    async def _settle[Reply](
        self,
        outcomes: Mapping[CommandKey, asyncio.Future[Any]],
        work: Callable[[], Awaitable[Sequence[Reply | FusionError | None]]],
    ) -> Sequence[Reply | FusionError | None]:
        try:
            found = await work()
            for outcome, each in zip(outcomes.values(), found, strict=True):
                if each is not None and not outcome.done():
                    outcome.set_result(each)
        finally:
            for key, outcome in outcomes.items():
                if not outcome.done():
                    outcome.cancel()
                    del self._outcomes[key]
        return found

    def cancel(self, host: str | None = None) -> None:
        """Cancel the requests under way to ``host`` (``None``: all) and forget their answers."""
        for key in [key for key in self._outcomes if host in (None, key.host)]:
            self._outcomes.pop(key).cancel()
        for task in self._joint if host is None else ():
            task.cancel()

    def _drop_oldest(self) -> None:
        while len(self._outcomes) > self._kept:
            key, outcome = next(iter(self._outcomes.items()))
            if not outcome.done():
                return
            del self._outcomes[key]


async def _outcome[Reply](work: Callable[[], Awaitable[Reply]]) -> Reply | FusionError:
    """Return a refusal as a value: several callers may read it, or none."""
    try:
        return await work()
    except FusionError as refusal:
        return refusal
