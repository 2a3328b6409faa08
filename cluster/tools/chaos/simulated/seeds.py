"""Runs an experiment under many seeds, on all cores.

The datacenter is launched and settles once, and every seed runs in a copy of it. The control is
measured once, in a copy too, under the first seed, since without faults a seed has little
influence.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Iterator, Sequence
from contextlib import ExitStack, closing, contextmanager, nullcontext
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from cluster.simulated.runs.campaign import Campaign, Nodes
from cluster.simulated.runs.failure import RunFailure
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.report.answer import Answer, answer_of
from cluster.tools.chaos.runner import ignore_progress, never_interrupted
from cluster.tools.chaos.simulated.control import ControlProcess, can_share_launch
from cluster.tools.chaos.simulated.settled_datacenter import (
    CompletedRun,
    SettledDatacenter,
    settled_datacenter,
)
from cluster.tools.chaos.simulated.simulated_experiment import run_in_new_world, without_close_calls
from fusion.chaos.experiment.caveats import with_caveats
from fusion.chaos.experiment.evidence import (
    NO_CONTROL,
    BlastRadius,
    Evidence,
    Judgement,
    Run,
    Verdict,
    World,
)
from fusion.chaos.experiment.verdict import judge


@dataclass(frozen=True, slots=True)
class SeedOutcome:
    """Result of an experiment under one seed."""

    seed: int
    verdict: Verdict
    outcomes: dict[str, float]
    digest: str
    answer: Answer
    #: See ``Run.why_spread``; it also covers the control.
    why_spread: str = ""


def run_seeds(
    loaded: Loaded,
    seeds: Sequence[int],
    jobs: int,
    interrupted: Callable[[], bool] = never_interrupted,
    *,
    history_files: Path | None = None,
    nodes: Nodes | None = None,
) -> Generator[SeedOutcome]:
    """Yield the result of every seed as it ends; stop early when ``interrupted`` returns true.

    They run on ``nodes``, if given, else in ``jobs`` processes here. Pictures are written to
    ``history_files``, if given, in a folder for each seed. The caller chooses the ``part`` of
    ``loaded``, and has to repeat all seeds whole if any outcome says ``why_spread``.
    """
    first = loaded.with_seed(seeds[0])
    with ExitStack() as launch:
        datacenter = None  # then the campaign launches it, after the control or on other machines
        if nodes is None and can_share_launch(loaded):
            datacenter = launch.enter_context(settled_datacenter(loaded, interrupted=interrupted))
            datacenter.set_callbacks(ignore_progress, never_interrupted)
        control = _control(first, datacenter, interrupted)
        if interrupted():
            return
        # The parts that the verdict needs; they are sent to every worker.
        beside = Run(
            control.samples,
            control.outcomes,
            aborted=control.aborted,
            why_spread=control.why_spread,
        )
        campaign = Campaign(
            loaded.with_seed,
            seeds,
            jobs,
            _SeedRunner(beside, datacenter),
            _lost,
            copies=True,
            prepare=nullcontext if datacenter else partial(_settled, loaded),
            folder=history_files,
            nodes=nodes,
        )
        yield from campaign.outcomes(interrupted)


def _control(
    loaded: Loaded, datacenter: SettledDatacenter | None, interrupted: Callable[[], bool]
) -> Run:
    """Return the control; ``datacenter`` stays as it is. Raises ``ControlLostError``."""
    if not loaded.experiment.has_faults:
        return NO_CONTROL
    if datacenter is None:
        return run_in_new_world(loaded, faulted=False, interrupted=interrupted).run
    with closing(ControlProcess(loaded, datacenter)) as process:
        first = CompletedRun(process.wait(ignore_progress, interrupted), "")
    return without_close_calls(loaded, first, faulted=False, interrupted=interrupted).run


@contextmanager
def _settled(loaded: Loaded, runner: _SeedRunner) -> Iterator[_SeedRunner]:
    """Yield ``runner`` with a datacenter that has settled."""
    with settled_datacenter(loaded) as datacenter:
        yield _SeedRunner(runner.control, datacenter)


class _SeedRunner:
    """Runs an experiment and judges it against ``control``.

    The first run uses the settled ``datacenter``, which cannot be sent to another process.
    """

    def __init__(self, control: Run, datacenter: SettledDatacenter | None = None) -> None:
        self.control = control
        self._datacenter = datacenter

    def __reduce__(self) -> tuple[type[_SeedRunner], tuple[Run]]:
        return _SeedRunner, (self.control,)

    def __call__(self, loaded: Loaded, folder: Path | None = None) -> SeedOutcome:
        found, experiment = self._run(loaded, folder), loaded.experiment
        verdict = judge(experiment, self.control, found.run, loaded.datacenter)
        evidence = Evidence(
            experiment=experiment,
            world=World.SIMULATED,
            seed=experiment.seed,
            control=self.control,
            run=found.run,
            verdict=verdict,
            blast=BlastRadius((), ()),
            command="",
            part=loaded.part,
        )
        answer = answer_of(with_caveats(evidence, loaded.datacenter))
        why_spread = found.run.why_spread or self.control.why_spread
        return SeedOutcome(
            experiment.seed, verdict, found.run.outcomes, found.digest, answer, why_spread
        )

    def _run(self, loaded: Loaded, folder: Path | None) -> CompletedRun:
        datacenter, self._datacenter = self._datacenter, None
        history_file = folder and folder / f"seed-{loaded.experiment.seed}"
        if datacenter is None:
            return run_in_new_world(loaded, faulted=True, history_file=history_file)
        first = datacenter.run(loaded.experiment, faulted=True, history_file=history_file)
        return without_close_calls(loaded, first, faulted=True, history_file=history_file)


def _lost(seed: int, failure: RunFailure) -> SeedOutcome:
    verdict = Verdict(Judgement.ABORTED, f"The run produced no result: {failure.text}.", ())
    return SeedOutcome(seed, verdict, {}, "", Answer(verdict.judgement, verdict.why))
