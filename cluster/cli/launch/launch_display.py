"""Progress of a launch: bars on a terminal, plain lines elsewhere."""

from __future__ import annotations

import time
from dataclasses import dataclass
from types import TracebackType

from rich.console import Console, RenderableType
from rich.live import Live
from rich.progress_bar import ProgressBar
from rich.spinner import Spinner
from rich.table import Table
from rich.text import Text

from cluster.cli.terminal.output import watched
from cluster.live.run.progress import UP_AFTER, LaunchProgress, LaunchStep

TITLES = {
    LaunchStep.RAY: "Ray",
    LaunchStep.VRM: "VRM",
    LaunchStep.HOSTS: "hosts",
    LaunchStep.VMS: "VMs",
}
#: Steps that count objects; the others are either done or not.
COUNTED = (LaunchStep.HOSTS, LaunchStep.VMS)
BAR_WIDTH = 24
#: Shortest time between two plain lines about one step.
LINE_INTERVAL_S = 2.0


@dataclass(slots=True)
class Stage:
    """State of one step of the launch; its instants are those of the monotonic clock."""

    done: int = 0
    of: int = 0
    text: str = ""
    began_s: float | None = None
    ended_s: float | None = None


class LaunchDisplay:
    """Shows the progress of a launch that ``update`` receives."""

    def __init__(self, console: Console, *, with_ray: bool = True) -> None:
        self._console = console
        self._began_s = time.monotonic()
        self._stages = {step: Stage() for step in TITLES if with_ray or step is not LaunchStep.RAY}
        self._spinner = Spinner("dots", style="cyan")
        self._last_line_s = 0.0
        self._over = False
        self._site = ""
        self.shortfall = ""  # VMs that did not start, though the datacenter is up
        self._live = (
            Live(console=console, get_renderable=self.render, refresh_per_second=8)
            if watched(console)
            else None
        )

    @property
    def elapsed_s(self) -> float:
        return time.monotonic() - self._began_s

    def __enter__(self) -> LaunchDisplay:
        if self._live is not None:
            self._live.start()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        trace: TracebackType | None,
    ) -> None:
        self._over = True
        if self._live is not None:
            self._live.stop()

    def update(self, progress: LaunchProgress) -> None:
        """Apply ``progress`` and show it."""
        now = time.monotonic()
        if progress.site and not self._site:
            self._site = progress.site
            self._stages = {step: Stage() for step in TITLES}
            self._console.print(f"launching the second site, {progress.site}", markup=False)
        if progress.step is LaunchStep.UP and not progress.text.startswith(UP_AFTER):
            self.shortfall = progress.text
        for step, stage in self._stages.items():
            if step is progress.step:
                break
            if progress.step is not LaunchStep.FAILED and stage.ended_s is None:
                stage.began_s = now if stage.began_s is None else stage.began_s
                stage.ended_s = now
        current = self._stages.get(progress.step)
        if current is None:
            return
        first = current.began_s is None
        current.began_s = now if current.began_s is None else current.began_s
        current.done, current.of, current.text = progress.done, progress.of, progress.text
        complete = progress.of > 0 and progress.done >= progress.of
        if complete and current.ended_s is None:
            current.ended_s = now
        if self._live is None and (first or complete or now - self._last_line_s >= LINE_INTERVAL_S):
            self._last_line_s = now
            self._console.print(self._line(progress), soft_wrap=True, markup=False)

    def _line(self, progress: LaunchProgress) -> str:
        count = f" {progress.done}/{progress.of}" if progress.step in COUNTED else ""
        text = f": {progress.text}" if progress.text else ""
        return f"[{self.elapsed_s:5.1f}s] {TITLES[progress.step]}{count}{text}"

    def render(self) -> RenderableType:
        """Return the steps of the launch, one a line."""
        now = time.monotonic()
        grid = Table.grid(padding=(0, 1))
        grid.add_column(width=1)
        grid.add_column(width=5)
        grid.add_column(width=BAR_WIDTH)
        grid.add_column(justify="right", no_wrap=True)
        grid.add_column(justify="right", width=7)
        # Only a column that may wrap is narrowed where the terminal has too little room for all.
        grid.add_column(style="dim")
        for step, stage in self._stages.items():
            grid.add_row(*self._cells(step, stage, now))
        return grid

    def _cells(self, step: LaunchStep, stage: Stage, now: float) -> tuple[RenderableType, ...]:
        title = TITLES[step]
        if stage.began_s is None:
            return "", Text(title, "dim"), "", "", "", ""
        ended = stage.ended_s is not None
        took_s = (stage.ended_s if stage.ended_s is not None else now) - stage.began_s
        counted = step in COUNTED and stage.of > 0
        bar: RenderableType = (
            ProgressBar(total=stage.of, completed=stage.done, width=BAR_WIDTH) if counted else ""
        )
        return (
            self._mark(ended),
            Text(title, "bold"),
            bar,
            f"{stage.done}/{stage.of}" if counted else "",
            f"{took_s:.1f}s",
            "" if ended else Text(stage.text, "dim", no_wrap=True, overflow="ellipsis"),
        )

    def _mark(self, ended: bool) -> RenderableType:
        if ended:
            return Text("✓", "green")
        return Text("✗", "red") if self._over else self._spinner
