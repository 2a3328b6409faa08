"""Counters of routine work, such as heartbeats, which have to grow in skipped time too.

A role lists its own. The world reads them for a while before a skip, and adds the same growth for
the skipped time; see ``cluster.simulated.world.skipped_counters``.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Protocol


class RoutineCounters(Protocol):
    def read(self) -> Sequence[float]:
        """Return the present values, always in the same order. It must change nothing."""

    def grow(self, by: Sequence[float]) -> None: ...


class Entries:
    """All numbers in a dictionary or a list."""

    def __init__(self, numbers: dict[Any, int] | list[int]) -> None:
        self._numbers = numbers

    def read(self) -> Sequence[float]:
        numbers = self._numbers
        return list(numbers.values()) if isinstance(numbers, dict) else numbers

    def grow(self, by: Sequence[float]) -> None:
        numbers = self._numbers
        keys = numbers if isinstance(numbers, dict) else range(len(numbers))
        for key, more in zip(keys, by, strict=True):
            numbers[key] += round(more)


class Attributes:
    """The attributes ``names`` of an object."""

    def __init__(self, owner: object, *names: str) -> None:
        self._owner, self._names = owner, names

    def read(self) -> Sequence[float]:
        return [getattr(self._owner, name) for name in self._names]

    def grow(self, by: Sequence[float]) -> None:
        for name, value, more in zip(self._names, self.read(), by, strict=True):
            setattr(self._owner, name, value + (round(more) if isinstance(value, int) else more))
