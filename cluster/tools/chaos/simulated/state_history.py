"""State history of simulated experiments, which the console shows second by second."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from pathlib import Path

from cluster.files.output_files import Unwritten
from cluster.simulated.runs.run import RunRequest
from cluster.simulated.runs.sampling import sampled
from cluster.simulated.runs.state_history import HistoryObserver
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.chaos.report.estate_part import only_in
from fusion.chaos.experiment.estate_part import WHOLE, EstatePart
from fusion.chaos.experiment.spec import Experiment

#: Names of folders, and what the page says about each.
FAULTED, CONTROL = "experiment", "control"
_VARIANTS = {True: "with its faults", False: "without them"}


@contextmanager
def taken(
    world: SimulatedWorld,
    experiment: Experiment,
    folder: Path | None,
    *,
    faulted: bool,
    part: EstatePart = WHOLE,
) -> Iterator[None]:
    """Record the state history of ``world`` during the block, and write it to ``folder``.

    This does not affect the run. Nor does a disk that is full: then there is no history.
    """
    if folder is None:
        yield
        return
    request = RunRequest(world.datacenter, experiment.duration_s)
    what = f"{experiment.name} ({only_in(part)})" if part.left_out else experiment.name
    facts = {"what": what, "variant": _VARIANTS[faulted]}
    with ExitStack() as stack:
        try:
            folder.mkdir(parents=True, exist_ok=True)
            observer = stack.enter_context(HistoryObserver(folder, request, facts))
        except OSError, Unwritten:
            yield
            return
        with sampled(world, [observer], first_tick=1):
            yield
