"""``host maintenance roll`` and ``list``: hosts that are patched one after the other."""

from __future__ import annotations

from typing import Annotated, Any

import typer

from cluster.api.operations import rolling
from cluster.api.operations.rows import Row
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.terminal import output, submission
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.exits import PlanRefused
from cluster.cli.terminal.options import DatacenterName, Json, WithDisks
from cluster.cli.terminal.roll_reports import show_plan, show_roll
from cluster.cli.terminal.submission import SubmissionOutcome, SubmitOptions, submits_tasks
from fusion.units import format_count


@submits_tasks
def roll_hosts(
    names: Annotated[
        list[str] | None,
        typer.Argument(
            metavar="[HOST]...", help="Host names or patterns, in the order to patch them."
        ),
    ] = None,
    *,
    options: SubmitOptions,
    cluster: Annotated[
        list[str] | None,
        typer.Option(
            "--cluster",
            metavar="CLUSTER",
            help="Only hosts in this cluster (all of them, unless you specify hosts); can be "
            "repeated.",
        ),
    ] = None,
    work: Annotated[
        str,
        typer.Option(
            metavar="DURATION", help="How long the work on each host takes before it reboots."
        ),
    ] = "0s",
    bring_back: Annotated[
        bool, typer.Option("--return", help="Also migrate the evacuated VMs back to each host.")
    ] = False,
    use_reserve: Annotated[
        bool,
        typer.Option(
            "--use-reserve",
            help="Continue even if this uses up capacity reserved by admission control.",
        ),
    ] = False,
    with_disks: WithDisks = False,
    dry_run: Annotated[
        bool,
        typer.Option(
            "--dry-run",
            help="Only show the host order, estimated times, and any VMs that would block it.",
        ),
    ] = False,
) -> None:
    """Patch hosts one at a time: evacuate each, reboot it and return it to service.

    Rolling maintenance runs as a single task. If a host dies or you run 'fusion task cancel', the
    task returns the current host to service and lists the remaining hosts.

    Example: fusion host maintenance roll "cna-*" --work 10m
    """
    how: dict[str, Any] = {
        "hosts": names or (),
        "cluster": cluster or (),
        "work": work,
        "bring_back": bring_back,
        "use_reserve": use_reserve,
        "with_disks": with_disks,
    }
    if dry_run:
        plan = ask(options.datacenter, lambda client: rolling.plan_roll(client, **how))
        _report_plan(plan, json=options.json)
        return

    async def carry_out(client: RemoteConnection) -> SubmissionOutcome:
        task = await rolling.roll_hosts(client, **how)
        tasks = await submission.watch(client, [task]) if options.wait else [task]
        rolls = [row for row in await rolling.list_rolls(client) if row["task"] == task.id]
        return SubmissionOutcome("host", tasks, details={"rolls": rolls})

    outcome = ask(options.datacenter, carry_out)
    for row in [] if options.json else outcome.details["rolls"]:
        if options.wait:
            show_roll(row)
        else:
            output.sentence(f"rolling maintenance is running as task {row['task']}")
    outcome.check()
    if options.json:
        output.document(outcome.document())


def list_rolls(datacenter: DatacenterName = None, json: Json = False) -> None:
    """Show rolling maintenance reports, oldest first."""
    rows = ask(datacenter, rolling.list_rolls)
    if json:
        output.document({"rolls": rows})
        return
    if not rows:
        print("No rolling maintenance has been run.")
    for place, row in enumerate(rows):
        if place:
            print()
        show_roll(row, with_reason=True)


def _report_plan(plan: Row, *, json: bool) -> None:
    document = {"plans": [plan]}
    if not json:
        show_plan(plan)
    if not plan["passed"]:
        obstacles = format_count(len(plan["refusals"]), "obstacle")
        raise PlanRefused(f"rolling maintenance can't start: the plan has {obstacles}", document)
    if json:
        output.document(document)
