"""Search of all states that a model can reach.

The search is breadth first, so a counterexample has the fewest steps possible.
"""

from __future__ import annotations

from array import array
from collections import deque
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass
from typing import Any, ClassVar, NamedTuple

import numpy as np

#: Most states of one search: up to 4 GiB of memory.
LIMIT = 3_000_000

STUCK = "STUCK: without further faults and orders, this never comes to rest"


@dataclass(frozen=True)
class Rule:
    """Rule of a protocol, and the code that keeps it: a file, and a symbol in it.

    ``shown_by`` is the configuration in which the search finds out soonest that the rule is
    missing; empty: the first one.
    """

    text: str
    code: str
    shown_by: str = ""


class Step(NamedTuple):
    """Step to another state, or to the description of what it violates.

    It ``heals`` if it happens without further faults, orders and false verdicts.
    """

    label: str
    after: Any
    heals: bool


class Model:
    """Protocol with a small state, which is a tuple of values that can be compared.

    Delay, partition and pause of a party are no variables: any party may do nothing for as long as
    it likes, and a message may be delivered at any later time, or never. The same is true of a
    restart that loses nothing durable, since it only delays.
    """

    RULES: ClassVar[Mapping[str, Rule]]
    CONFIGS: ClassVar[Mapping[str, Any]]

    def __init__(self, config: str = "", dropped: Collection[str] = ()) -> None:
        """Without a name, ``config`` is the first one. Rules that are ``dropped`` do not apply."""
        self.config = self.CONFIGS[config or next(iter(self.CONFIGS))]
        self.has = {rule: rule not in dropped for rule in self.RULES}
        self.complete = all(self.has.values())

    def first(self) -> Any:
        """Return the state at the beginning."""
        raise NotImplementedError

    def steps(self, s: Any) -> Iterator[Step]:
        """Yield everything that can happen next."""
        raise NotImplementedError

    def violation(self, s: Any) -> str:
        """Return what is wrong in a state, if anything is."""
        return ""

    def rests(self, s: Any) -> bool:
        """Return whether nothing is under way that has to end."""
        return True

    def merged(self, s: Any) -> Any:
        """Return one state for all that differ only in what can have no effect any more."""
        return s


def put(items: tuple, index: int, item: Any) -> tuple:
    """Return ``items`` with another ``item`` at ``index``."""
    return (*items[:index], item, *items[index + 1 :])


class Result(NamedTuple):
    """Result of a search. ``schedule`` has the labels of the steps to the ``violation``."""

    states: int
    violation: str = ""
    schedule: tuple[str, ...] = ()
    complete: bool = True

    def __str__(self) -> str:
        end = "" if self.complete else ", and more that were not searched"
        lines = [f"{self.states:,} states{end}: {self.violation or 'no violation'}"]
        lines += [f"    {place}. {label}" for place, label in enumerate(self.schedule, 1)]
        return "\n".join(lines)


class _Paths:
    """States that were reached, by number, each with the step that led to it first."""

    def __init__(self, first: Any) -> None:
        self.numbers = {first: 0}
        self._parents, self._labels = array("I", [0]), [""]

    def add(self, state: Any, parent: int, label: str) -> int:
        """Return the number of a new state."""
        number = self.numbers[state] = len(self._labels)
        self._parents.append(parent)
        self._labels.append(label)
        return number

    def result(self, violation: str, at: int, last: str = "") -> Result:
        """Return a violation in state ``at``, or by the step ``last`` from there."""
        schedule = [last] if last else []
        while at:
            schedule.append(self._labels[at])
            at = self._parents[at]
        return Result(len(self.numbers), violation, tuple(reversed(schedule)))

    def incomplete(self) -> Result:
        return Result(len(self.numbers), complete=False)


def search(model: Model, limit: int = LIMIT) -> Result:
    """Return the first violation, or else the first state from which nothing comes to rest.

    After more than ``limit`` states, the latter is one that no step leaves, if there is any.
    """
    first = model.first()
    paths, queue = _Paths(first), deque([first])
    resting, sources, targets = bytearray([model.rests(first)]), array("I"), array("I")
    ends: list[int] = []
    while queue:
        state = queue.popleft()
        here = paths.numbers[state]
        heals = bool(resting[here])
        for label, after, healing in model.steps(state):
            if isinstance(after, str):
                return paths.result(after, here, label)
            after = model.merged(after)  # noqa: PLW2901
            if after == state:
                continue
            there = paths.numbers.get(after)
            if there is None:
                there = paths.add(after, here, label)
                if found := model.violation(after):
                    return paths.result(found, there)
                resting.append(model.rests(after))
                queue.append(after)
            if healing:
                heals = True
                sources.append(here)
                targets.append(there)
        if not heals:
            ends.append(here)
        if len(paths.numbers) > limit:
            return paths.result(STUCK, ends[0]) if ends else paths.incomplete()
    stuck = _first_stuck(resting, sources, targets)
    return Result(len(paths.numbers)) if stuck is None else paths.result(STUCK, stuck)


def _first_stuck(resting: bytearray, sources: array[int], targets: array[int]) -> int | None:
    """Return the first state from which steps that heal lead to no resting one."""
    able = np.array(resting, dtype=np.bool_)
    origin, goal = np.array(sources, dtype=np.int64), np.array(targets, dtype=np.int64)
    before = -1
    while (count := int(able.sum())) != before:
        before = count
        able[origin[able[goal]]] = True
    return None if able.all() else int(able.argmin())
