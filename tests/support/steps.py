"""A measure of work that doesn't depend on the machine's speed."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import FrameType
from typing import Any


def steps_of(work: Callable[[], object]) -> int:
    """Return the number of Python lines, calls and returns that ``work`` runs."""
    with counting_steps() as steps:
        work()
    return steps[0]


@contextmanager
def counting_steps() -> Iterator[list[int]]:
    """Yield a list whose only element counts the steps of the block."""
    steps = [0]

    def count(_frame: FrameType, _event: str, _argument: object) -> Any:
        steps[0] += 1
        return count

    before = sys.gettrace()
    sys.settrace(count)
    try:
        yield steps
    finally:
        sys.settrace(before)
