"""Seam to time."""

from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from typing import Protocol


class Timer(Protocol):
    """Callback that a clock calls later."""

    def cancel(self) -> None: ...


class Clock(Protocol):
    """Emulated time in seconds since the launch: the only clock of roles."""

    def now(self) -> float:
        """Return the emulated seconds since the launch, less ``skipped_s``; never decreases."""
        ...

    @property
    def skipped_s(self) -> float:
        """Quiet time that a simulation has skipped while this clock stood still."""
        ...

    async def sleep(self, duration_s: float) -> None:
        """Return after ``duration_s`` emulated seconds (if not positive, at the next turn)."""
        ...

    def timeout(self, duration_s: float | None) -> AbstractAsyncContextManager[object]:
        """Limit a block: ``TimeoutError`` ends it after ``duration_s`` emulated seconds."""
        ...

    def call_later(self, duration_s: float, callback: Callable[[], object]) -> Timer:
        """Call ``callback`` after ``duration_s`` emulated seconds, unless cancelled."""
        ...


def calendar_s(clock: Clock) -> float:
    """Return the instant by which something is dated for users."""
    return clock.now() + clock.skipped_s


def rest_of_interval_s(clock: Clock, began_s: float, interval_s: float) -> float:
    """Return the pause after regular work, so that short calls in it do not shift its instants.

    After long work, such as a call without an answer, that is a whole interval.
    """
    lasted_s = clock.now() - began_s
    return interval_s - lasted_s if lasted_s < interval_s / 2 else interval_s
