"""Time limits for the other side of a migration: their length, and a cheap way to apply them."""

from __future__ import annotations

import asyncio
import math
from types import TracebackType

from cluster.runtime.clock import Clock, Timer
from cluster.runtime.quiet import SkipConditions
from fusion.settings.guest_memory import PAGE_BYTES
from fusion.settings.migration import Compression, MigrationSettings

#: The pages of one message occupy the link for about this long.
MESSAGE_S = 0.1
#: They take about this long to read and compress. A slower source sends signs of life meanwhile.
PACKING_S = 1.0

#: Most messages that may pass from one answer to the next.
MESSAGES = 2


def silence_limit_s(least_s: float, settings: MigrationSettings, capacity_bytes_s: float) -> float:
    """Return the time for which either side of a migration may be silent while pages are sent.

    It is ``least_s``, or longer where messages take longer: on a link of ``capacity_bytes_s`` that
    as many migrations share as a host may have at once, or because of compression.
    """
    floor_bytes_s = settings.rate.floor_bps / 8 if settings.rate is not None else math.inf
    page_s = PAGE_BYTES / min(capacity_bytes_s, floor_bytes_s, settings.stream_bytes_s)
    message_s = settings.per_host * max(MESSAGE_S, page_s)
    if settings.compression is not Compression.NONE:
        message_s = max(message_s, PACKING_S)
    return max(least_s, MESSAGES * message_s)


class SharedTimeout:
    """``with timeout.limit(limit_s):`` raises ``TimeoutError`` if the block takes longer.

    One block at a time. Thousands of messages per second pass through such blocks, and a separate
    timeout would cost each a tenth of what sending it costs. So all blocks share one timer, which
    is set again only when it fires.
    """

    def __init__(self, clock: Clock) -> None:
        self._clock = clock
        self._timer: Timer | None = None
        self._fires_s = 0.0
        self._limit_s = self._until_s = 0.0
        self._task: asyncio.Task[object] | None = None  # inside a block
        self._cancelling = 0
        self._expired = False

    def limit(self, limit_s: float) -> SharedTimeout:
        """Set the time limit of the next block."""
        self._limit_s = limit_s
        return self

    def add_skip_conditions(self, conditions: SkipConditions) -> None:
        """Let the timer be delayed for as long as the other side is responding."""
        began_s = self._until_s - self._limit_s
        if self._task is None or self._clock.now() - began_s <= MESSAGES * PACKING_S:
            conditions.rescheduled.append(self)
        else:
            conditions.busy_with("a migration has stalled")

    def close(self) -> None:
        """Stop the timer after the last block."""
        if self._timer is not None:
            self._timer.cancel()

    def __enter__(self) -> None:
        task = asyncio.current_task()
        assert task is not None, "only a task can be timed"
        self._task, self._cancelling, self._expired = task, task.cancelling(), False
        self._until_s = self._clock.now() + self._limit_s
        if self._timer is None or self._fires_s > self._until_s:
            self.close()
            self._set()

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, _: TracebackType | None
    ) -> None:
        task, self._task = self._task, None
        if self._expired and task is not None:
            # If another party has cancelled the task as well, its cancellation ends the block.
            alone = task.uncancel() <= self._cancelling
            if alone and kind is asyncio.CancelledError:
                raise TimeoutError from error

    def _set(self) -> None:
        self._fires_s = self._until_s
        self._timer = self._clock.call_later(self._until_s - self._clock.now(), self._fire)

    def _fire(self) -> None:
        self._timer = None
        if self._task is None:
            return  # the next block sets it
        if self._clock.now() < self._until_s:
            self._set()
        else:
            self._expired = True
            self._task.cancel()
