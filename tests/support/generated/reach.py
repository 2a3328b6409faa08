"""Counts of what many runs have reached, so that no check passes because it was never made."""

from __future__ import annotations

from collections import Counter
from textwrap import fill

from cluster.api.orders.table import COMMANDS
from fusion.chaos.faults.kinds import FaultKind
from tests.support.generated.findings import ORACLES, Findings

#: In fewer runs, a rare kind can be missing by chance.
ENOUGH_RUNS = 500
#: Runs among which each oracle and each kind has to be reached once.
_ONCE_IN = 250
#: Share of the runs whose file or experiment may be refused as a whole.
_MOST_REFUSED = 0.05

SUBJECTS = {
    "runs": ("file", "experiment", "resume", "skip", "skip of days"),
    "oracles": tuple(ORACLES),
    "faults": tuple(kind.value for kind in FaultKind),
    "orders": tuple(COMMANDS),
}


class Reach:
    def __init__(self) -> None:
        self.runs = 0
        self._lost_s = 0.0
        self._unexplained_s = 0.0
        self._reached, self._refused = Counter[str](), Counter[str]()

    def add(self, findings: Findings) -> None:
        self.runs += 1
        if "skip of days" not in findings.reached:  # one such outage would outweigh all others
            self._lost_s += findings.lost_s
            self._unexplained_s += findings.unexplained_s
        self._reached.update(findings.reached)
        self._refused.update(findings.refused.keys())

    def shortfalls(self) -> list[str]:
        """Return a sentence on each subject that was reached too seldom."""
        if self.runs < ENOUGH_RUNS:
            return []
        found = [
            f"{name} was reached in only {self._reached[name]} of {self.runs} runs"
            for names in SUBJECTS.values()
            for name in names
            if self._reached[name] < self.runs // _ONCE_IN
        ]
        refused = self._refused["file"] + self._refused["experiment"]
        if refused > _MOST_REFUSED * self.runs:
            found.append(f"{refused} of {self.runs} files and experiments were refused")
        return found

    def __str__(self) -> str:
        lines = [f"Of {self.runs} runs, those that reached (and refused) each subject:"]
        for title, names in SUBJECTS.items():
            counts = ", ".join(map(self._counts_of, names))
            lines.append(fill(f"{title}: {counts}", 100, subsequent_indent="  "))
        if self._lost_s:
            lines.append(
                f"unexplained: {self._unexplained_s:.0f} of {self._lost_s:.0f} s of downtime"
            )
        return "\n".join(lines)

    def _counts_of(self, name: str) -> str:
        refused = f" ({self._refused[name]})" if self._refused[name] else ""
        return f"{name} {self._reached[name]}{refused}"
