"""Watch of the recorded faults, by which a process applies those that affect it.

Since faults are read and not sent, a process that starts during a fault is affected at once. The
effect ends when the fault is healed, its time has passed or its owner has ended.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence

from cluster.live.run.fault_registry import FaultRegistry, WrittenFault
from cluster.live.timing.clock import LiveClock
from cluster.runtime.log import Logger
from fusion.errors import FusionError

log = Logger(__name__)

#: Applies the active faults that affect this process, and returns them.
FaultHandler = Callable[[Sequence[WrittenFault]], Sequence[WrittenFault]]


class FaultWatch:
    """Passes the active faults to the handlers of one process, at regular intervals."""

    def __init__(self, book: FaultRegistry, name: str, clock: LiveClock) -> None:
        """``name`` is that of the process."""
        self._clock = clock
        self.book = book
        self._name = name
        self._handlers: list[FaultHandler] = []
        self._active: set[str] = set()
        self._first = True
        self._idle = True  # until the first fault
        self._watching: asyncio.Handle | None = None

    def follow(self, handler: FaultHandler) -> None:
        self._handlers.append(handler)

    def start(self) -> None:
        """Check regularly from now on, as long as the event loop runs."""
        if self._watching is None:
            self._watching = asyncio.get_running_loop().call_soon(self._watch)

    def _watch(self) -> None:
        loop = asyncio.get_running_loop()
        self._watching = loop.call_later(self._clock.until_poll_s(), self._watch)
        if self._first or self.book.is_used():
            self.poll()

    def poll(self) -> None:
        """Read the recorded faults, and apply the active ones."""
        try:
            in_force = self.book.active(self._clock.now())
        except FusionError as damage:
            log.error("faults cannot be read; nothing changes", reason=str(damage))
            return
        self._idle &= not in_force
        # After the first fault, handlers always run, since VMs can bring its effects here. At first
        # they run too, since a fault can have ended while this process was down.
        if self._idle and not self._first:
            return
        self._first = False
        active = {each.name for handler in self._handlers for each in handler(in_force)}
        for name in sorted(active - self._active):
            log.warning("fault begins", fault=name)
            self.book.mark_applied(name, self._name)
        for name in sorted(self._active - active):
            log.warning("fault is healed", fault=name)
        self._active = active
