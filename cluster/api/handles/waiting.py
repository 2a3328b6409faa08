"""Waiting for conditions, while the time of a datacenter passes."""

from __future__ import annotations

import inspect
from collections.abc import Callable

from cluster.api import values
from cluster.api.errors import Unreachable, WaitTimeout
from cluster.api.values import Duration
from cluster.api.worlds.driver import Driver
from fusion.errors import InvalidInput
from fusion.units import format_duration

_SHORTEST_POLL_S = 0.001
_READS_SHOWN = 12


def wait_until(
    driver: Driver, condition: Callable[[], object], timeout: Duration, every: Duration = "100ms"
) -> float:
    """Return the emulated seconds until ``condition`` holds. Raises ``WaitTimeout``."""
    timeout_s, every_s = values.duration(timeout, "timeout"), values.duration(every, "every")
    if not callable(condition) or inspect.iscoroutinefunction(condition):
        raise InvalidInput("condition: pass a function, such as lambda: vm.state == 'running'")
    if every_s < _SHORTEST_POLL_S:
        raise InvalidInput("every: must be at least 1ms")
    began_s = driver.now()
    while (last := _why_false(driver, condition)) is not None:
        if (left_s := began_s + timeout_s - driver.now()) < _SHORTEST_POLL_S / 2:
            raise WaitTimeout(f"not true after {format_duration(timeout_s)}: {last}")
        driver.run(min(every_s, left_s))
    return driver.now() - began_s


def _why_false(driver: Driver, condition: Callable[[], object]) -> str | None:
    """Return what a ``condition`` has read, unless it is true."""
    with driver.noting_reads() as seen:
        try:
            if result := condition():
                return None
        except Unreachable as silence:
            return str(silence)
    read = [f"{what} was {value}" for what, value in seen.items()]
    return ", ".join(read[-_READS_SHOWN:]) or f"it returned {result!r}"
