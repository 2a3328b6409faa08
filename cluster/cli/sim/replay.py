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


def replay(
    run: Annotated[
        str,
        typer.Argument(
            metavar="NAME|DIR",
            help="Folder written by fusion sim --out, or a live datacenter, which may have been "
            "shut down; ./DIR is always a folder.",
        ),
    ],
    *,
    until: Annotated[
        str | None,
        typer.Option(
            metavar="TIME", help="Instant of the branches, such as 55s; they differ from then on."
        ),
    ] = None,
    then: Annotated[
        list[str] | None,
        typer.Option(
            metavar="CHANGES",
            help="A branch with these changes, such as 'migrate db-01; host_crash cna-03 for 60s'. "
            "Can be repeated: each is a branch of its own.",
        ),
    ] = None,
    without: Annotated[
        list[str] | None,
        typer.Option(
            metavar="FAULT",
            help="Leave out a fault of the run in all branches, such as 'host_crash cna-03'; "
            "without --until, they begin just before it.",
        ),
    ] = None,
    out: Annotated[
        Path | None,
        typer.Option(
            metavar="DIR",
            help="Folder for the records of the branches, or of a repeated live datacenter.",
        ),
    ] = None,
    jobs: Annotated[
        int | None,
        typer.Option(min=1, metavar="N", help="Branches at once; default: one per core."),
    ] = None,
    json: Json = False,
) -> int:
    """Repeat a recorded simulated run, and compare the digests; exits 1 if they differ.

    With --then or --without, it is repeated up to an instant, and goes on differently. Each such
    branch is compared with the recorded course.

    A live datacenter is repeated in the simulated world, and compared by the hosts of its VMs.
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
