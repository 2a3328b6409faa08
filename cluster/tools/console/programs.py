"""Real programs, their logs and the probes, as tables of the state history.

Records have these tables, so they never name a command.
"""

from __future__ import annotations

import asyncio
from pathlib import Path

from cluster.programs.overview import Overview, is_missed, overview_or_unknown
from cluster.programs.places import ProgramPlaces
from cluster.programs.tail import LogTail, printable
from cluster.telemetry.state_history.sections.section import Patch
from cluster.telemetry.state_history.sections.timeline import StateTimeline

#: Lines of a sample, which the VMs that have written share; each gets at least the second number.
MOST_LINES, LEAST_LINES = 100, 5
LONGEST_LINE = 300

#: End of a log that a sample reads.
_READ_BYTES = 1 << 16

_FIGURES = ("attempts", "answered", "longest_gap_s", "latency_p50_s", "unsent")


class ProgramTables:
    """Tables ``programs``, ``probes`` and ``supervisor_away``; logs of lines and of figures."""

    def __init__(self, run_folder: Path) -> None:
        self._places = ProgramPlaces(run_folder)
        self._programs = StateTimeline("programs", digits=3)
        self._probes = StateTimeline("probes", digits=3)
        self._away = StateTimeline("supervisor_away", digits=3)
        self._tails: dict[str, LogTail] = {}
        self._figures: dict[str, list[float | None]] = {}
        self._has_answered = False

    async def read(self, now_s: float, patch: Patch) -> None:
        """Add what has changed until the sample at ``now_s``."""
        if self._places.exist:
            self.add(await asyncio.to_thread(self._ask), now_s, patch)

    def _ask(self) -> Overview:
        return overview_or_unknown(self._places.run_folder)

    def add(self, overview: Overview, now_s: float, patch: Patch) -> None:
        if not overview.is_known:
            if self._has_answered:  # else it starts
                self._away.put("", {}, now_s, patch)
            return
        is_first, self._has_answered = not self._has_answered, True
        self._away.end("", now_s, patch)
        for row in overview.programs:
            kept = {key: row[key] for key in ("vm", "id", "state", "cause", "starts", "exit_code")}
            self._programs.put(row["vm"], kept | {"missed": is_missed(row)}, now_s, patch)
        for row in overview.probes:
            failure = kind_of_failure(row["failure"] or "")
            state = {"name": row["name"], "state": row["state"], "failure": failure}
            self._probes.put(row["name"], state, now_s, patch)
        figures = {
            row["name"]: [row[key] and round(row[key], 4) for key in _FIGURES]
            for row in overview.probes
        }
        # Programs start before the console, and logs drop all that is not after its first sample.
        if is_first:
            return
        at_s = round(now_s, 3)
        if figures != self._figures:
            self._figures, patch.logs["probe_figures"] = figures, [[at_s, figures]]
        if lines := self._new_lines([row["vm"] for row in overview.programs]):
            patch.logs["program_lines"] = [(at_s, *line) for line in lines]

    def _new_lines(self, vms: list[str]) -> list[tuple[float, str, str | None]]:
        """Return instant, VM and text of each; no text stands for lines that are left out."""
        for vm in vms:
            self._tails.setdefault(vm, LogTail(self._places.log(vm)))
        written = {vm: new for vm in vms if (new := self._tails[vm].read(_READ_BYTES))}
        room = max(LEAST_LINES, MOST_LINES // max(1, len(written)))
        lines: list[tuple[float, str, str | None]] = []
        for vm, entries in written.items():
            if len(entries) > room:
                lines.append((entries[-room]["at_s"], vm, None))
            lines += [(it["at_s"], vm, shortened(it["text"])) for it in entries[-room:]]
        return lines


def shortened(text: str) -> str:
    """Return a line of a log for the page."""
    return printable(text[:LONGEST_LINE]) + "…" * (len(text) > LONGEST_LINE)


def kind_of_failure(failure: str) -> str:
    """Return the kind of a failure, without the name or the output of a command."""
    if failure.startswith("exit code"):
        return failure.partition(":")[0]
    return "its command cannot start" if " cannot start in " in failure else failure
