"""Turns of copies on arrays, which leave most channels to guests."""

from __future__ import annotations

import asyncio
from collections.abc import Mapping

from fusion.spec import ArraySpec

#: Share of the channels of an array that copies may use at the same time; at least one.
MOST_CHANNELS = 0.2


class ArrayTurns(dict[str, asyncio.Semaphore]):
    """Turns by the name of the array: ``async with turns[array]`` reads or writes there."""

    def __init__(self, specs: Mapping[str, ArraySpec]) -> None:
        super().__init__(
            (name, asyncio.Semaphore(max(1, int(MOST_CHANNELS * spec.channels))))
            for name, spec in specs.items()
        )
