"""``vm migrate``: live migration of VMs, and its checks and forecast without moving them."""

from __future__ import annotations

from functools import partial
from typing import Annotated

import typer

from cluster.api.operations import migrations as operations
from cluster.api.operations.migrations import MAX_ROUNDS, MAX_THREADS
from cluster.api.operations.rows import Row
from cluster.api.operations.tasks import ENDED, task_status
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.resources.vms import Vms
from cluster.cli.terminal import submission
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.migration_figures import forecast_lines, forecast_sentence, result_lines
from cluster.cli.terminal.options import WithDisks, WithForecast
from cluster.cli.terminal.plans import show_plans
from cluster.cli.terminal.submission import (
    SubmissionOutcome,
    SubmitOptions,
    submits_tasks,
)
from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.errors import InvalidInput, NotFound
from fusion.settings.migration import Compression, NoConvergence

vm_migration = typer.Typer()


@vm_migration.command("migrate")
@submits_tasks
def migrate_vms(
    names: Vms,
    *,
    options: SubmitOptions,
    to: Annotated[
        str,
        typer.Option(
            "--to",
            metavar="HOST",
            help="Destination host, in any cluster; default: the best host in its own.",
        ),
    ] = "",
    compression: Annotated[
        Compression | None, typer.Option(help="How to compress the transferred memory.")
    ] = None,
    threads: Annotated[
        int | None,
        typer.Option(min=1, max=MAX_THREADS, metavar="N", help="Number of compression threads."),
    ] = None,
    downtime: Annotated[
        str | None,
        typer.Option(metavar="TIME", help="Maximum planned guest downtime, such as 300ms."),
    ] = None,
    rounds: Annotated[
        int | None,
        typer.Option(
            min=1,
            max=MAX_ROUNDS,
            metavar="N",
            help="Maximum number of pre-copy rounds; see --no-convergence.",
        ),
    ] = None,
    no_convergence: Annotated[
        NoConvergence | None,
        typer.Option(
            help="What to do if the guest changes memory faster than it can be sent: throttle the "
            "guest, pause it until everything is copied, or cancel the migration."
        ),
    ] = None,
    with_disks: WithDisks = False,
    dry_run: Annotated[
        bool,
        typer.Option(
            "--dry-run", help="Only show the checks and the predicted duration and downtime."
        ),
    ] = False,
    verbose: WithForecast = False,
) -> None:
    """Live-migrate running VMs to other hosts (vMotion).

    Options default to the cluster's settings. Afterwards, run 'fusion migration show' to see the
    pre-copy rounds.

    Examples:

    fusion vm migrate web-01

    fusion vm migrate web-01 --to cna-02 --compression lz4 --dry-run
    """
    settings = operations.migration_settings(
        compression=compression,
        threads=threads,
        downtime=downtime,
        rounds=rounds,
        no_convergence=no_convergence,
        with_disks=with_disks,
    )
    if len(names) > 1 and not to:
        ask(options.datacenter, lambda client: _check_no_host(client, names[-1]))

    async def plans(client: RemoteConnection) -> list[Row]:
        return [
            await operations.plan_migration(client, name, to, settings, names)
            for name in dict.fromkeys(names)
        ]

    if dry_run:
        show_plans(ask(options.datacenter, plans), "migrated", _texts, json=options.json)
        return

    order = partial(operations.migrate_vm, to=to, settings=settings, together=names)
    describe = partial(_describe, verbose=verbose)
    submission.submit("vm", names, order, describe, options, read_details=_details)


async def _check_no_host(client: RemoteConnection, name: str) -> None:
    """Raise ``InvalidInput`` if ``name`` is a host and no VM: a destination without its option."""
    try:
        await client.hosts([name])
    except NotFound:
        return
    try:
        await client.vms([name])
    except NotFound:
        raise InvalidInput(f"{name} is a host, not a VM; use '--to {name}'") from None


async def _describe(
    client: RemoteConnection, outcome: SubmissionOutcome, *, verbose: bool
) -> list[str]:
    """Return the result of each completed migration, and the IDs of tasks in progress."""
    found = {record.task: record for record in await _records(client, outcome)}
    lines = []
    for task in outcome.tasks:
        record = found.get(task.id)
        if task_status(task) == "succeeded" and record is not None:
            lines += result_lines(record)
            lines += forecast_lines(record) if verbose else []
        elif task_status(task) not in ENDED:
            name = task.entity_name or task.entity
            lines.append(f"{name}: {task.kind} is running as task {task.id}")
    return lines


async def _details(client: RemoteConnection, outcome: SubmissionOutcome) -> Row:
    records = await _records(client, outcome)
    return {"migrations": [operations.migration_row(record) for record in records]}


async def _records(
    client: RemoteConnection, outcome: SubmissionOutcome
) -> list[vrm.MigrationRecord]:
    """Return the records of the migrations of ``outcome``, in its order."""
    records = []
    for task in outcome.tasks:
        found = await operations.migration_records(client, task.entity)
        records += [record for record in found if record.task == task.id]
    return records


def _texts(plan: Row) -> tuple[str, str]:
    hosts = f"from {plan['source']} to {plan['destination'] or 'no other host'}"
    is_known = plan["forecast"] is not None and plan["destination"] is not None
    return hosts, forecast_sentence(plan["forecast"]) if is_known else ""
