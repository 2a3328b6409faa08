"""Progress of ``time advance``: a bar on a terminal, plain lines elsewhere."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext

from rich.console import Console
from rich.progress import BarColumn, Progress, TextColumn, TimeRemainingColumn

from cluster.cli.terminal.output import watched
from fusion.base.time_status import TimeStatus
from fusion.units import format_duration

#: Wall time between two plain lines.
LINE_INTERVAL_S = 5.0


@contextmanager
def showing_advance(console: Console, duration_s: float) -> Iterator[Callable[[TimeStatus], None]]:
    """Yield a function for each status; the first one is that of the beginning."""
    columns = TextColumn("{task.description}"), BarColumn(), TimeRemainingColumn()
    bar = Progress(*columns, console=console, transient=True)
    task = bar.add_task("", total=duration_s)
    began_s: float | None = None
    line_s = time.monotonic()

    def show(status: TimeStatus) -> None:
        nonlocal began_s, line_s
        began_s = status.now_s if began_s is None else began_s
        passed_s = status.now_s - began_s
        text = f"{format_duration(round(passed_s))} of {format_duration(duration_s)} elapsed"
        bar.update(task, completed=passed_s, description=text)
        if not watched(console) and time.monotonic() - line_s >= LINE_INTERVAL_S:
            line_s = time.monotonic()
            console.print(text, markup=False, highlight=False)

    with bar if watched(console) else nullcontext():
        yield show
