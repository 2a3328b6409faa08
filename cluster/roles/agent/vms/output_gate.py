"""Gate in which the output of a protected guest waits for its standby."""

from __future__ import annotations

import asyncio
import math

from cluster.roles.agent.host.schedule import Signal
from cluster.runtime.clock import Clock
from fusion.availability.fault_tolerance.primary import PrimaryStateMachine


class OutputGate:
    """Holds answers and disk writes of a guest until ``course`` lets them leave.

    ``wanted`` is set when output waits for a checkpoint that has yet to be taken. While the home
    array is ``changing`` the owner, it may bar the epoch that this host still has. Before
    ``alone_until_s`` the standby does not take over.
    """

    def __init__(self, course: PrimaryStateMachine, clock: Clock) -> None:
        self.wanted = Signal()
        self.changing = False
        self.alone_until_s = math.inf
        self.passed = 0  # in total, and the time for which it waited
        self.waited_s = 0.0
        self._course = course
        self._clock = clock
        self._waiting: dict[int, asyncio.Event] = {}  # by number of the checkpoint
        self._closed = False

    @property
    def next_checkpoint(self) -> int:
        """Number of the checkpoint that will contain what the guest does now."""
        return self._course.next_checkpoint

    @property
    def awaited(self) -> bool:
        """Return whether output waits for the next checkpoint."""
        return self._course.next_checkpoint in self._waiting

    async def pass_output(self, checkpoint: int) -> None:
        """Return once output that ``checkpoint`` contains may leave, or its copy is void.

        Check the lease after that: the host may have lost the VM.
        """
        began_s = self._clock.now()
        if not (self._closed or self._course.may_leave(checkpoint)):
            event = self._waiting.setdefault(checkpoint, asyncio.Event())
            if checkpoint == self._course.next_checkpoint:
                self.wanted.set()
            await event.wait()
        self.passed += 1
        self.waited_s += self._clock.now() - began_s

    def release(self) -> None:
        """Let out what may leave by now."""
        for checkpoint in [each for each in self._waiting if self._course.may_leave(each)]:
            self._waiting.pop(checkpoint).set()

    def close(self) -> None:
        """End all waits after the pair: the guest answers as ever, or its copy is void."""
        self._closed = True
        for event in self._waiting.values():
            event.set()
        self._waiting.clear()
