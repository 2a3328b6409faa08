"""Page that shows the run of an experiment, beside its report.

The page is the web console as one HTML file, with the state of the datacenter at each second. It is
made in one of two ways, inside the block of ``run_page``:

- A simulated experiment runs with its faults (``FAULTED``) and without them (``CONTROL``). Each
  run records its states in a subfolder of ``history_files``; ``read_history_files`` reads them.
- A live datacenter has a console process, from which ``ask_console`` downloads the page.

``write_report`` then writes the report and the page, also after the block.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path
from tempfile import TemporaryDirectory

from cluster.api.errors import Unreachable
from cluster.api.worlds.console_page import saved_page
from cluster.cli.terminal.short_names import shown_hosts
from cluster.files.output_files import write_output
from cluster.live.run.run_state import RunState
from cluster.tools.chaos.report import write
from cluster.tools.chaos.simulated.state_history import CONTROL, FAULTED
from fusion.chaos.experiment.evidence import Evidence, World
from fusion.errors import InvalidInput, Refused

#: Name of the page in the folder of the report.
NAME = "run.html"
#: Time from a fault until the page shows its effect. A failed host is shown as silent only after
#: its heartbeat is overdue.
SEEN_S = 3.0


class RunPage:
    """The page, once the run is over; ``text`` is empty if there is none."""

    def __init__(self, history_files: Path | None) -> None:
        #: Folder for history files of simulated runs; ``None`` if nobody wants the page.
        self.history_files = history_files
        #: HTML of the page.
        self.text = ""

    def read_history_files(self) -> None:
        """Make the page of a simulated experiment, with the runs that left a history file."""
        from cluster.tools.console.catalog import read
        from cluster.tools.console.single_file import page_of

        runs = {}
        for name in (FAULTED, CONTROL):
            if self.history_files and (folder := self.history_files / name).is_dir():
                try:
                    runs[name] = read(folder)
                except InvalidInput:  # the disk was full
                    continue
        if runs:
            self.text = page_of(runs)

    def ask_console(self, run: RunState) -> None:
        """Get the page from the console of ``run``, which still runs."""
        is_page_wanted = self.history_files is not None
        if is_page_wanted:
            with suppress(Unreachable, Refused):  # the report is complete without it
                self.text = saved_page(run).decode()

    def write_report(self, evidence: Evidence, folder: Path, remedies: Sequence[str] = ()) -> Path:
        """Write the report of ``evidence`` and the page; return the path of the report's HTML.

        ``remedies`` are lines of text for the report, about changes that would help.
        """
        if not self.text:
            return write(evidence, folder, remedies=remedies, hosts=shown_hosts())
        link = f"{NAME}#{_first_fault_fragment(evidence)}"
        path = write(evidence, folder, link, remedies, shown_hosts())
        write_output(folder / NAME, self.text)
        return path


def _first_fault_fragment(evidence: Evidence) -> str:
    """Return the URL fragment that opens the page just after the first fault.

    The view ``runs`` compares the runs with and without faults; ``map`` shows the hosts and VMs of
    one run. ``at`` is on the clock of the datacenter, while faults count from the start of the run.
    """
    run, world = evidence.run, evidence.world
    first_fault_s = min((fault.began_s for fault in run.faults), default=0.0)
    view = "runs" if world is World.SIMULATED and run.faults else "map"
    return f"{view}?at={run.began_s + first_fault_s + SEEN_S:.0f}"


@contextmanager
def run_page(report: Path | None) -> Iterator[RunPage]:
    """Yield the page for ``report``; it has room for history files until the end of the block."""
    if report is None:
        yield RunPage(None)
        return
    with TemporaryDirectory(prefix="fusion-") as folder:
        yield RunPage(Path(folder))
