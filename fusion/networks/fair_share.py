"""Fair division of a link among several flows."""

from __future__ import annotations

import heapq
import math
from collections import deque
from collections.abc import Hashable
from dataclasses import dataclass


@dataclass(slots=True, eq=False)
class Transfer[Carried]:
    """Message in transit; ``carried`` is returned to the sender on completion."""

    flow: Hashable
    size_bytes: float
    carried: Carried
    gone: bool = False  # completed or withdrawn


class FairShare[Carried]:
    """Processor sharing: every flow with something to send gets an equal part of the capacity.

    The messages of one flow are sent in order. As all flows are served alike, one counter is
    enough: the bytes served to a flow that was always active. A message is complete once the
    counter has grown by its size (Parekh and Gallager, "A generalized processor sharing approach to
    flow control", 1993: virtual time).
    """

    def __init__(self, capacity_bytes_s: float) -> None:
        self._capacity_bytes_s = capacity_bytes_s
        self._served_bytes = 0.0
        self._now_s = -math.inf
        self._queues: dict[Hashable, deque[Transfer[Carried]]] = {}
        #: The first message of each queue: the counter at its completion, its number, and itself.
        self._heads: list[tuple[float, int, Transfer[Carried]]] = []
        self._begun = 0
        self.through_s = -math.inf  # instant of the last completion

    @property
    def idle(self) -> bool:
        """True if no message is in transit."""
        return not self._queues

    def add(
        self, flow: Hashable, size_bytes: float, now_s: float, carried: Carried
    ) -> Transfer[Carried]:
        """Queue ``size_bytes`` behind the messages of ``flow``. The link must be idle, or advanced
        to ``now_s``.
        """
        self._now_s = now_s
        transfer = Transfer(flow, size_bytes, carried)
        queue = self._queues.get(flow)
        if queue is None:
            self._queues[flow] = deque((transfer,))
            self._begin(transfer)
        else:
            queue.append(transfer)
        return transfer

    def change(self, capacity_bytes_s: float) -> None:
        """Continue with another capacity, 0 for none. The link must be advanced to the present."""
        self._capacity_bytes_s = capacity_bytes_s

    def advance(self, now_s: float) -> list[Transfer[Carried]]:
        """Advance the link to ``now_s``; return the completed messages in order."""
        through: list[Transfer[Carried]] = []
        while self._queues and (at_s := self.next_s()) <= now_s:
            due_bytes, _, first = heapq.heappop(self._heads)
            self._served_bytes = max(due_bytes, self._served_bytes)
            self._now_s = self.through_s = at_s
            self._leave(first)
            through.append(first)
        if self._queues and now_s > self._now_s:
            self._served_bytes += (now_s - self._now_s) * self._each_bytes_s
        self._now_s = now_s
        return through

    def withdraw(self, transfer: Transfer[Carried]) -> None:
        """Withdraw a message; its bytes sent so far are lost. The link must be advanced to the
        present.
        """
        if not transfer.gone:
            self._leave(transfer)

    def next_s(self) -> float:
        """Return the instant of the next completion; infinite if there is none."""
        while self._heads and self._heads[0][2].gone:
            heapq.heappop(self._heads)
        if not self._heads or not self._capacity_bytes_s:
            return math.inf
        left_bytes = self._heads[0][0] - self._served_bytes
        if left_bytes <= 0.0:
            return self._now_s
        return self._now_s + left_bytes / self._each_bytes_s

    @property
    def _each_bytes_s(self) -> float:
        return self._capacity_bytes_s / len(self._queues)

    def _begin(self, transfer: Transfer[Carried]) -> None:
        self._begun += 1
        due_bytes = self._served_bytes + transfer.size_bytes
        heapq.heappush(self._heads, (due_bytes, self._begun, transfer))

    def _leave(self, transfer: Transfer[Carried]) -> None:
        """Start the next message of the flow. The heap drops ``transfer`` when its turn comes."""
        transfer.gone = True
        queue = self._queues[transfer.flow]
        if queue[0] is not transfer:
            queue.remove(transfer)
            return
        queue.popleft()
        if queue:
            self._begin(queue[0])
        else:
            del self._queues[transfer.flow]
        if not self._queues:  # no flow is left: a reset keeps the counter small, and thus exact
            self._served_bytes = 0.0
            self._heads.clear()
