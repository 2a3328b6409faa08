"""``replay``: repetition of a recorded run, compared by its digest."""

from __future__ import annotations

import sys
from dataclasses import replace
from pathlib import Path
from typing import Annotated

import typer

from cluster.cli.terminal import output
from cluster.cli.terminal.exits import ExitCode
from cluster.cli.terminal.options import Json
from cluster.cli.terminal.short_names import show_hosts_of
from fusion.errors import Aborted


def replay(
    run: Annotated[
        str,
        typer.Argument(
            metavar="NAME|DIR",
            help="Folder written by 'fusion sim --out', or the name of a live datacenter, running "
            "or shut down; ./DIR always means a folder.",
        ),
    ],
    *,
    until: Annotated[
        str | None,
        typer.Option(
            metavar="TIME",
            help="Emulated time at which to branch off from the recorded run, such as 55s.",
        ),
    ] = None,
    then: Annotated[
        list[str] | None,
        typer.Option(
            metavar="CHANGES",
            help="Add a branch with these changes, such as 'migrate db-01; host_crash cna-03 for "
            "60s'. Repeat it for several independent branches.",
        ),
    ] = None,
    without: Annotated[
        list[str] | None,
        typer.Option(
            metavar="FAULT",
            help="Leave this fault out of all branches, such as 'host_crash cna-03'; can be "
            "repeated. Without --until, the branches start just before the fault.",
        ),
    ] = None,
    out: Annotated[
        Path | None,
        typer.Option(
            metavar="DIR",
            help="Record the branches, or the replay of a live datacenter, in this folder.",
        ),
    ] = None,
    jobs: Annotated[
        int | None,
        typer.Option(
            min=1, metavar="N", help="Number of branches to run in parallel; default: one per core."
        ),
    ] = None,
    json: Json = False,
) -> int:
    """Replay a recorded run, or try what-if changes on it.

    Without changes, the command checks that the replay is identical (has the same digest), and
    exits 1 if it isn't.

    With --then or --without, the run is replayed up to a point in time, then branches off with your
    changes. Each branch is compared with the recorded run.

    A live datacenter's run is replayed as a simulation, and the resulting VM placement is compared
    with the original.
    """
    from cluster.cli.sim.branch import BranchArguments, run_branches
    from cluster.cli.sim.live_replay import repeat_live
    from cluster.tools.live_replay.finding import find_live_record

    live = find_live_record(run)
    arguments = BranchArguments(run, until, then or (), without or (), out, jobs)
    if live is not None and (until, then, without, jobs) == (None, None, None, None):
        return repeat_live(live, out=out, json=json)
    if arguments.given:
        return run_branches(arguments, live, json=json)
    return _repeat(Path(run), json=json)


def _repeat(folder: Path, *, json: bool) -> int:
    from cluster.cli.terminal.interrupts import first_interrupt
    from cluster.cli.terminal.sim_progress import watched
    from cluster.simulated.runs import provenance
    from cluster.simulated.runs.manifest import read_manifest
    from cluster.simulated.runs.replay import differences, repeat
    from cluster.simulated.runs.summary import document_of
    from fusion.programs.notes import NOT_REPEATABLE

    manifest = read_manifest(folder)
    show_hosts_of(manifest.request.datacenter)
    if NOT_REPEATABLE in manifest.request.datacenter.notes:
        output.warning(NOT_REPEATABLE)
    changes = differences(manifest.origin, provenance.current_origin())
    for sentence in changes:
        output.warning(sentence)
    recorded = replace(manifest.request, for_s=manifest.simulated_s)
    with first_interrupt() as interrupted, watched(recorded) as observers:
        repeated = repeat(manifest, observers=observers, interrupted=interrupted)
        stopped = interrupted()
    outcome, expected = repeated.outcome, repeated.expected_digest
    if outcome.failure is not None and outcome.failure.is_of_machine:
        raise Aborted(f"the replay stopped at {outcome.simulated_s:.3f} s: {outcome.failure.text}")
    if json:
        output.document(
            {
                "the_same": repeated.identical,
                "expected_digest": expected,
                "differences": changes,
                **document_of(outcome),
            }
        )
    if stopped and not repeated.identical:
        output.note(f"interrupted at {outcome.simulated_s:.3f} s of {manifest.simulated_s:.3f} s")
        return ExitCode.INTERRUPTED
    if not json:
        verdict = "identical" if repeated.identical else output.red("different", sys.stdout)
        print(f"seed {outcome.seed}: {verdict} after {outcome.simulated_s:.3f} s")
        print(f"digest {outcome.digest}")
        if not repeated.identical:
            print(f"recorded {expected}")
            if changes:
                print(f"likely reason: {changes[0]}")
    return ExitCode.DONE if repeated.identical else ExitCode.FAILED
