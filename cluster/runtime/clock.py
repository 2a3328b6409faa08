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
        """Return the emulated seconds since the launch; never decreases."""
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
