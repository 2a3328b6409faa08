"""Pictures of simulated experiments, which the console shows second by second."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from contextvars import Context
from pathlib import Path

from cluster.files.output_files import Unwritten
from cluster.simulated.runs.run import RunRequest
from cluster.simulated.runs.state_history import HistoryObserver
from cluster.simulated.world.world import SimulatedWorld
from fusion.chaos.experiment.spec import Experiment

#: Names of folders, and what the page says about each.
DISTURBED, CONTROL = "experiment", "control"
_VARIANTS = {True: "with its faults", False: "without them"}


@contextmanager
def taken(
    world: SimulatedWorld, experiment: Experiment, folder: Path | None, *, disturbed: bool
) -> Iterator[None]:
    """Take pictures of ``world`` during the block, and write them to ``folder``.

    This does not affect the run. Nor does a disk that is full: then there are none.
    """
    if folder is None:
        yield
        return
    request = RunRequest(world.datacenter, experiment.duration_s)
    facts = {"what": experiment.name, "variant": _VARIANTS[disturbed]}
    with ExitStack() as stack:
        try:
            folder.mkdir(parents=True, exist_ok=True)
            pictures = stack.enter_context(HistoryObserver(folder, request, facts))
        except (OSError, Unwritten):
            yield
            return

        loop, tick_s = world.loop, world.datacenter.tick_s
        timer: asyncio.TimerHandle

        def look() -> None:
            nonlocal timer
            asyncio._set_running_loop(None)  # readers wait for nothing outside of loops
            try:
                pictures.observe(world)
            finally:
                asyncio._set_running_loop(loop)
            timer = loop.call_at(loop.now_s + tick_s, look, context=Context())

        # In the middle of ticks, as in other simulated runs: all effects have settled there.
        first_s = (math.floor(loop.now_s / tick_s) + 1.5) * tick_s
        timer = loop.call_at(first_s, look, context=Context())
        try:
            yield
        finally:
            timer.cancel()
