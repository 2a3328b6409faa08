"""Runs an experiment in the simulated world.

The datacenter is launched once. Control and experiment continue from there with the same seed, in
two processes, so that the control shows the same run without the faults. Either is repeated exactly
if its shortcuts could have decided a condition. Of a large estate, they launch only a part.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import closing
from dataclasses import replace
from functools import partial
from pathlib import Path

from cluster.simulated.runs import provenance
from cluster.system import shell
from cluster.tools.chaos.file import Loaded
from cluster.tools.chaos.preflight.blast_radius import blast_radius
from cluster.tools.chaos.preflight.consent import check_programs
from cluster.tools.chaos.runner import ignore_progress, never_interrupted
from cluster.tools.chaos.simulated.control import ControlLostError, ControlProcess, can_share_launch
from cluster.tools.chaos.simulated.parts import in_part, in_whole
from cluster.tools.chaos.simulated.settled_datacenter import (
    CompletedRun,
    Watcher,
    settled_datacenter,
)
from cluster.tools.chaos.simulated.state_history import CONTROL, FAULTED
from fusion.chaos.experiment.caveats import with_caveats
from fusion.chaos.experiment.evidence import NO_CONTROL, Evidence, Run, World
from fusion.chaos.experiment.verdict import judge


def carry_out(
    loaded: Loaded,
    *,
    control: Run | None = None,
    watcher: Watcher = ignore_progress,
    interrupted: Callable[[], bool] = never_interrupted,
    history_files: Path | None = None,
) -> Evidence:
    """Return the evidence of ``loaded`` under its seed; ``control`` is measured unless given.

    Pictures of both runs are written to folders in ``history_files``, if given. Raises
    ``Refused`` if its programs may not or cannot run.
    """
    check_programs(loaded)
    if not loaded.experiment.has_faults:
        control = NO_CONTROL
    run_both = partial(
        _run_both,
        control=control,
        watcher=watcher,
        interrupted=interrupted,
        history_files=history_files,
    )
    loaded = in_part(loaded)
    control, faulted = run_both(loaded)
    why = faulted.run.why_spread or control.why_spread
    if why and interrupted():
        aborted = f"The run was interrupted, so effects on other clusters are missing: {why}."
        faulted = replace(faulted, run=replace(faulted.run, aborted=aborted))
    elif why:
        loaded = in_whole(loaded, why)
        control, faulted = run_both(loaded)
    experiment, seed = loaded.experiment, loaded.experiment.seed
    evidence = Evidence(
        experiment=experiment,
        world=World.SIMULATED,
        seed=seed,
        control=control,
        run=faulted.run,
        verdict=judge(experiment, control, faulted.run, loaded.datacenter),
        blast=blast_radius(loaded, faulted.run),
        command=shell.join(
            [
                *("fusion", "chaos", "run", loaded.source, *loaded.options),
                *("--world", "simulated", "--seed", str(seed)),
            ]
        ),
        versions=provenance.library_versions(),
        digest=faulted.digest,
        part=loaded.part,
    )
    return with_caveats(evidence, loaded.datacenter)


def _run_both(
    loaded: Loaded,
    control: Run | None,
    watcher: Watcher,
    interrupted: Callable[[], bool],
    history_files: Path | None,
) -> tuple[Run, CompletedRun]:
    """Return the control, which is measured unless given, and the run with faults."""
    control_file = history_files and history_files / CONTROL
    faulted_file = history_files and history_files / FAULTED
    if control is None and not can_share_launch(loaded):
        first = run_in_new_world(
            loaded,
            faulted=False,
            watcher=watcher,
            interrupted=interrupted,
            history_file=control_file,
        )
        control = first.run
        if control.aborted and (interrupted() or loaded.datacenter.programs):
            return control, first

    with settled_datacenter(loaded, watcher=watcher, interrupted=interrupted) as datacenter:
        run_with_faults = partial(
            datacenter.run, loaded.experiment, faulted=True, history_file=faulted_file
        )
        if control is not None:
            faulted = run_with_faults()
        else:
            with closing(ControlProcess(loaded, datacenter, control_file)) as process:
                faulted = run_with_faults()
                samples = faulted.run.samples
                try:
                    control = process.wait(
                        watcher, interrupted, samples[-1].at_s if samples else 0.0
                    )
                except ControlLostError as error:
                    # Without the control, no finding could be blamed on the faults.
                    nothing = Run((), {}, aborted=f"The experiment could not be run: {error}.")
                    return nothing, CompletedRun(nothing, "")
    decided = partial(without_close_calls, loaded, watcher=watcher, interrupted=interrupted)
    control = decided(CompletedRun(control, ""), faulted=False, history_file=control_file).run
    faulted = decided(faulted, faulted=True, history_file=faulted_file)
    if interrupted() and control.aborted and not faulted.run.aborted:
        faulted = replace(faulted, run=replace(faulted.run, aborted=control.aborted))
    return control, faulted


def run_in_new_world(
    loaded: Loaded,
    *,
    faulted: bool,
    watcher: Watcher = ignore_progress,
    interrupted: Callable[[], bool] = never_interrupted,
    history_file: Path | None = None,
) -> CompletedRun:
    """Run an experiment in a new world, with its state history in ``history_file`` if it is given.
    Failures are recorded in the evidence.

    Raises ``Refused`` if a fault is impossible in the simulated world.
    """
    with settled_datacenter(loaded, watcher=watcher, interrupted=interrupted) as datacenter:
        first = datacenter.run(loaded.experiment, faulted=faulted, history_file=history_file)
    return without_close_calls(
        loaded,
        first,
        faulted=faulted,
        watcher=watcher,
        interrupted=interrupted,
        history_file=history_file,
    )


def without_close_calls(
    loaded: Loaded,
    first: CompletedRun,
    *,
    faulted: bool,
    watcher: Watcher = ignore_progress,
    interrupted: Callable[[], bool] = never_interrupted,
    history_file: Path | None = None,
) -> CompletedRun:
    """Return the exact repetition of a run that has close calls, and otherwise the run itself."""
    calls = first.run.left_out.close_calls if first.run.left_out else ()
    if not calls or not loaded.experiment.can_run_exactly or interrupted():
        return first
    if first.run.why_spread:  # it is repeated whole anyway
        return first
    exact = run_in_new_world(
        replace(loaded, is_exact=True),
        faulted=faulted,
        watcher=watcher,
        interrupted=interrupted,
        history_file=history_file,
    )
    return replace(exact, run=replace(exact.run, why_repeated=calls[0].why))
