"""``launch.json`` in the folder of a run: its inputs, and the state that it has resumed."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass, field
from pathlib import Path

from cluster.files.saved_states.manifest import LaunchInputs
from cluster.live.run.permissions import write_private

_FILE = "launch.json"


@dataclass(frozen=True, slots=True)
class LaunchRecord:
    """``boot`` names the start of the machine. ``resumed_from`` is the folder of a state or of a
    run, and empty if the run began anew. ``warnings`` are for the operator who resumed it.
    Alarms up to ``alarm_revision`` are those of former runs.
    """

    inputs: LaunchInputs = field(default_factory=LaunchInputs)
    boot: str = ""
    resumed_from: str = ""
    began_s: float = 0.0
    warnings: tuple[str, ...] = ()
    alarm_revision: int = 0

    def save(self, run: Path) -> None:
        write_private(run / _FILE, json.dumps(asdict(self), indent=2) + "\n")


def launch_record(run: Path) -> LaunchRecord:
    """Return the record of a run; an empty one if it has none, as those of earlier versions."""
    try:
        tree = json.loads((run / _FILE).read_bytes())
        return LaunchRecord(
            LaunchInputs.of(tree["inputs"]),
            tree["boot"],
            tree["resumed_from"],
            float(tree["began_s"]),
            tuple(tree["warnings"]),
            int(tree["alarm_revision"]),
        )
    except OSError, ValueError, LookupError, TypeError:
        return LaunchRecord()
