"""Seeds of a campaign and the nodes that run them."""

from __future__ import annotations

from collections import Counter, deque
from collections.abc import Iterable
from dataclasses import dataclass, field

#: Processes that may die with a seed before it counts as lost: one may have died with its node.
MOST_DEATHS = 2
#: Nodes that have a seed at the same time.
_MOST_NODES = 2
#: Seeds that a node has beyond those that it can run, so that no process waits for the next one.
_SPARE = 1
#: A node is late if a seed takes this much longer than twice the longest one so far.
_LATE_S = 10.0


@dataclass(slots=True)
class _Node:
    jobs: int
    #: When it was given each of its seeds, in this order.
    given_s: dict[int, float] = field(default_factory=dict)


class Assignments:
    """Seeds without an outcome: those that wait, and those that nodes have.

    When no seed waits, a node without work gets one that is still to begin elsewhere, or that
    another node is late with. So neither a slow node nor a silent one delays the end.
    """

    def __init__(self, seeds: Iterable[int]) -> None:
        self._waiting = deque(dict.fromkeys(seeds))
        self._left = dict.fromkeys(self._waiting)
        self._nodes: dict[str, _Node] = {}
        self._holders: Counter[int] = Counter()
        self._deaths: Counter[int] = Counter()
        self._longest_s = 0.0

    @property
    def left(self) -> list[int]:
        """Seeds without an outcome."""
        return list(self._left)

    def take(self, name: str, jobs: int, now_s: float) -> list[int]:
        """Return more seeds for the node ``name``, which can run ``jobs`` at the same time."""
        node, taken = self._nodes.setdefault(name, _Node(jobs)), list[int]()
        while len(node.given_s) < jobs + _SPARE and self._waiting:
            seed = self._waiting.popleft()
            if seed in self._left:  # no message of a dead node has arrived late
                self._give(seed, node, now_s)
                taken.append(seed)
        if not node.given_s and (shared := self._shared(now_s)) is not None:
            self._give(shared, node, now_s)
            taken.append(shared)
        return taken

    def end(self, name: str, seed: int, now_s: float) -> bool:
        """Note an outcome of ``seed``; return whether it is the first one."""
        given_s = self._release(name, seed)
        if given_s is not None:
            self._longest_s = max(self._longest_s, now_s - given_s)
        first = seed in self._left
        self._left.pop(seed, None)
        return first

    def die(self, name: str, seed: int) -> bool:
        """Note that a process died with ``seed``; return whether that is lost now."""
        self._release(name, seed)
        if seed not in self._left:
            return False
        self._deaths[seed] += 1
        if self._deaths[seed] >= MOST_DEATHS:
            del self._left[seed]
            return True
        self._return(seed)
        return False

    def drop(self, name: str) -> None:
        """Note that the node ``name`` is gone: others get what it had."""
        node = self._nodes.pop(name, None)
        for seed in reversed(node.given_s if node is not None else {}):
            self._holders[seed] -= 1
            self._return(seed)

    def _give(self, seed: int, node: _Node, now_s: float) -> None:
        node.given_s[seed] = now_s
        self._holders[seed] += 1

    def _release(self, name: str, seed: int) -> float | None:
        """Take ``seed`` from a node, and return when it was given to that, if it was."""
        node = self._nodes.get(name)
        given_s = node.given_s.pop(seed, None) if node is not None else None
        if given_s is not None:
            self._holders[seed] -= 1
        return given_s

    def _return(self, seed: int) -> None:
        if seed in self._left and not self._holders[seed]:
            self._waiting.appendleft(seed)

    def _shared(self, now_s: float) -> int | None:
        """Return a seed that another node has, and that a second one should run."""
        late_s = now_s - 2 * self._longest_s - _LATE_S
        for node in self._nodes.values():
            for place, (seed, given_s) in enumerate(node.given_s.items()):
                is_delayed = place >= node.jobs or given_s < late_s
                if is_delayed and seed in self._left and self._holders[seed] < _MOST_NODES:
                    return seed
        return None
