"""Record of a simulation, which is made by repeating its calls."""

from __future__ import annotations

from pathlib import Path

from cluster.api.worlds.shield import Interrupted
from cluster.simulated.runs.provenance import current_origin
from cluster.simulated.runs.record import record
from cluster.simulated.runs.run import RunRequest
from fusion.errors import FusionError


def write_record(
    request: RunRequest, folder: Path, digest: str | None, interrupted: Interrupted
) -> None:
    """Write the run of ``request``. Raises ``FusionError``, also unless it has this ``digest``."""
    outcome = record(request, folder, current_origin(), interrupted=interrupted)
    if outcome.unwritten:
        raise FusionError(outcome.unwritten)
    if digest not in (None, outcome.digest):
        raise FusionError(
            f"the run in {folder} differs from this one despite the same seed and calls; does a "
            "policy use the clock or its own random numbers?"
        )
