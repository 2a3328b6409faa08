"""Notification of any number of coroutines that wait for a change."""

import asyncio


class Broadcast:
    """Wakes all waiting coroutines at once, without waiting for any of them."""

    def __init__(self) -> None:
        self._next: asyncio.Event | None = None  # made for the first that waits

    def notify(self) -> None:
        """Wake all coroutines that wait now."""
        if self._next is not None:
            self._next.set()
            self._next = None

    async def wait(self) -> None:
        """Return at the next ``notify``; check the condition first, with no await in between."""
        if self._next is None:
            self._next = asyncio.Event()
        await self._next.wait()
