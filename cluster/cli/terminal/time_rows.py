"""State of a datacenter's time, as JSON and as sentences."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from cluster.api.worlds.silence import why_time_waits
from cluster.cli.terminal import output
from cluster.live.run.run_state import RunState
from cluster.live.timing.shared_clock import clock_of
from cluster.live.timing.status import status_of
from fusion.base.time_status import TimeStatus, format_waits
from fusion.units import format_duration

#: Wall time between two checks of the time while a command waits.
_POLL_S = 1.0


def time_lines(datacenter: str, status: TimeStatus) -> Iterator[str]:
    """Yield the time, its state, and how long it has waited."""
    speed = f"speed {status.speed:g}"
    state = (
        status.hindrance if status.is_behind else ", ".join(filter(None, (speed, status.hindrance)))
    )
    yield f"{datacenter} is at {format_duration(status.now_s)}; {state}"
    if status.follows_wall_clock:
        yield "time follows the wall clock because the datacenter is running on several machines"
    if status.is_behind and status.waits_for:
        yield f"the slowest process is {status.waits_for}"
    if waits := format_waits(status.waited_s):
        yield f"time spent waiting: {waits}"
    if status.quiet is not None:
        yield str(status.quiet)


def after_age(status: TimeStatus) -> str:
    """Return the words on its time that follow the age of a datacenter."""
    if status.hindrance:
        return f", {status.hindrance}"
    return "" if status.speed == 1 else f" at speed {status.speed:g}"


@contextmanager
def noting_pauses(
    run: RunState, show_time: Callable[[TimeStatus], None] = lambda _: None
) -> Iterator[None]:
    """Print a note whenever time comes to stand still during the block, which waits for it.

    ``show_time`` receives the state of the time once in each second of real time.
    """

    async def watch() -> None:
        await asyncio.sleep(_POLL_S)  # most commands have ended by then
        clock, was_held = clock_of(run), False
        while True:
            status = status_of(clock)
            if status.is_held and not was_held:
                output.note(why_time_waits(run))
            was_held = status.is_held
            show_time(status)
            await asyncio.sleep(_POLL_S)

    watching = asyncio.ensure_future(watch())
    try:
        yield
    finally:
        watching.cancel()
