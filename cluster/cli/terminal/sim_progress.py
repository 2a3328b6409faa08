"""Progress of a simulated run on a terminal."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial

from rich.console import Console
from rich.progress import BarColumn, Progress, TextColumn, TimeElapsedColumn

from cluster.cli.terminal import output
from cluster.cli.terminal.remaining_time import RemainingTime
from cluster.cli.terminal.sim_pace import PaceMonitor
from cluster.cli.terminal.text import error_width, wrapped
from cluster.simulated.runs.run import RunObserver, RunRequest
from cluster.simulated.world.world import SimulatedWorld
from fusion.units import format_duration

REFRESH_S = 0.1

#: Equal parts of a run whose durations are compared.
_PARTS = 200


class _Bar:
    """Moves a progress bar, and draws it between two instants of the run."""

    def __init__(self, progress: Progress, for_s: float) -> None:
        self._progress = progress
        self._for_s = for_s
        self._bar = progress.add_task("", total=for_s, of=format_duration(for_s), now="", speed="")
        self._began_s = self._drawn_s = time.monotonic()

    def observe(self, world: SimulatedWorld) -> None:
        now_s = time.monotonic()
        if now_s - self._drawn_s < REFRESH_S:
            return
        self._drawn_s = now_s
        simulated_s = world.loop.now_s
        self._progress.update(
            self._bar,
            completed=simulated_s,
            now=format_duration(simulated_s),
            speed=f"{simulated_s / (now_s - self._began_s):,.0f}×",
        )
        self._progress.refresh()


class _Explanation:
    """Prints the causes of a slow run, once, with the remaining time if that is foreseeable."""

    def __init__(self, request: RunRequest, console: Console) -> None:
        self._for_s, self._steady_from_s = request.for_s, steady_from_s(request)
        self._pace = PaceMonitor(request.datacenter, partial(_print_above, console))
        self._remaining = RemainingTime(_PARTS)
        self._launched_at_s: float | None = None
        self._checked_s = 0.0

    def observe(self, world: SimulatedWorld) -> None:
        simulated_s, now_s = world.loop.now_s, time.monotonic()
        if self._launched_at_s is None:  # a second of it takes up to a thousand times as long
            self._pace.restart()
            facts = world.vrm_facts
            if facts is not None and not facts.deploying:
                self._launched_at_s = simulated_s
                self._remaining.end_parts(0, now_s)
            return
        if now_s - self._checked_s < REFRESH_S:
            return
        self._checked_s = now_s
        done = (simulated_s - self._launched_at_s) / (self._for_s - self._launched_at_s)
        self._remaining.end_parts(int(done * _PARTS), now_s)
        is_steady = simulated_s >= self._steady_from_s
        self._pace.update(done, self._remaining.left_s(now_s) if is_steady else None)


def steady_from_s(request: RunRequest) -> float:
    """Return the instant after which no faults, and no VMs that come or go, change the speed of a
    run.
    """
    datacenter, faults = request.datacenter, request.datacenter.faults
    changes_s = [each for vm in datacenter.vms for each in (vm.created_s, vm.deleted_s)]
    last_s = max((each for each in changes_s if each < request.for_s), default=0.0)
    if request.skips_quiet:
        return request.for_s
    if request.aimed_faults or (faults is not None and faults.kinds):
        heal_s = faults.heal_s if faults is not None else 0.0
        last_s = max(last_s, request.for_s - heal_s)
    return last_s


def _print_above(console: Console, text: str) -> None:
    """Print ``text`` above the progress bars of ``console``, broken between words."""
    for line in wrapped(text, width=error_width()):
        console.print(line, markup=False, highlight=False, soft_wrap=True)


@contextmanager
def watched(request: RunRequest, *, hidden: bool = False) -> Iterator[list[RunObserver]]:
    """Yield observers that show a progress bar on a terminal, and explain a slow run anywhere."""
    console, for_s = output.error_console(), request.for_s
    explanation = _Explanation(request, console)
    if hidden or not console.is_terminal:
        yield [explanation]
        return
    with Progress(
        BarColumn(bar_width=32),
        TextColumn("{task.percentage:>3.0f} %"),
        TextColumn("{task.fields[now]} of {task.fields[of]}"),
        TextColumn("{task.fields[speed]}", style="cyan"),
        TimeElapsedColumn(),
        console=console,
        auto_refresh=False,  # a refreshing thread would read clocks while the simulated world runs
        transient=True,
    ) as progress:
        yield [_Bar(progress, for_s), explanation]
