"""``vm migrate``: live migration of VMs, and its checks and forecast without moving them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Annotated

import typer

from cluster.api.operations.rows import Row
from cluster.api.operations.tasks import ENDED, task_status
from cluster.api.values import duration
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.resources.vms import Vms
from cluster.cli.terminal import output, submission, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.exits import PlanRefused
from cluster.cli.terminal.migration_figures import forecast_sentence, outcome_lines
from cluster.cli.terminal.migration_rows import migration_row, plan_row
from cluster.cli.terminal.submission import (
    Send,
    SubmissionOutcome,
    SubmitOptions,
    submits_tasks,
)
from cluster.cli.terminal.text import paragraph
from cluster.rpc.convert import COMPRESSIONS, NO_CONVERGENCES
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.errors import InvalidInput, NotFound
from fusion.migration.settings import Compression, NoConvergence

MAX_THREADS = 64
MAX_ROUNDS = 1000

vm_migration = typer.Typer()


@vm_migration.command("migrate")
@submits_tasks
def migrate_vms(
    names: Vms,
    *,
    options: SubmitOptions,
    to: Annotated[
        str, typer.Option("--to", metavar="HOST", help="Destination; default: the best host.")
    ] = "",
    compression: Annotated[
        Compression | None, typer.Option(help="Compression of the memory that is sent.")
    ] = None,
    threads: Annotated[
        int | None,
        typer.Option(min=1, max=MAX_THREADS, metavar="N", help="Threads that compress."),
    ] = None,
    downtime: Annotated[
        str | None,
        typer.Option(metavar="TIME", help="Longest planned pause of the guest, such as 300ms."),
    ] = None,
    rounds: Annotated[
        int | None,
        typer.Option(
            min=1, max=MAX_ROUNDS, metavar="N", help="Most rounds of copying; see --no-convergence."
        ),
    ] = None,
    no_convergence: Annotated[
        NoConvergence | None,
        typer.Option(
            help="If the guest writes faster than memory is sent: slow it down, pause it until "
            "everything is copied, or cancel the migration."
        ),
    ] = None,
    dry_run: Annotated[
        bool,
        typer.Option("--dry-run", help="Show the checks and the forecast; migrate nothing."),
    ] = False,
) -> None:
    """Migrate running VMs to other hosts while their guests continue to run.

    Options that are left out are taken from the settings of the cluster. The result shows the
    forecast of each figure in brackets.

    Examples:

    fusion vm migrate web-01

    fusion vm migrate web-01 --to cna-02 --compression lz4 --dry-run
    """
    settings = _settings(compression, threads, downtime, rounds, no_convergence)
    if len(names) > 1 and not to:
        ask(options.datacenter, lambda client: _check_no_host(client, names[-1]))
    if dry_run:
        _plan(names, to, settings, options)
        return

    def sender(client: RemoteConnection) -> Send:
        return lambda vm: client.migrate_vm(vm, to, settings, _others(names, vm))

    submission.submit("vm", names, sender, _describe, options, read_details=_details)


async def _check_no_host(client: RemoteConnection, name: str) -> None:
    """Raise ``InvalidInput`` if ``name`` is a host and no VM: a destination without its option."""
    try:
        await client.hosts([name])
    except NotFound:
        return
    try:
        await client.vms([name])
    except NotFound:
        raise InvalidInput(f"{name} is a host and no VM; write '--to {name}'") from None


def _settings(
    compression: Compression | None,
    threads: int | None,
    downtime: str | None,
    rounds: int | None,
    no_convergence: NoConvergence | None,
) -> common.MigrationSettings:
    """Return a message with those settings that were given."""
    downtime_s = None if downtime is None else duration(downtime, "--downtime")
    if downtime_s == 0:
        raise InvalidInput(
            "--downtime: 0 leaves no time to send the last pages, so no migration would end; "
            "give for example 300ms"
        )
    settings = common.MigrationSettings(
        compression_threads=threads, downtime_s=downtime_s, rounds=rounds
    )
    if compression is not None:
        settings.compression = COMPRESSIONS[compression]
    if no_convergence is not None:
        settings.no_convergence = NO_CONVERGENCES[no_convergence]
    return settings


async def _describe(client: RemoteConnection, outcome: SubmissionOutcome) -> list[str]:
    """Return the figures of each completed migration, and the ids of tasks under way."""
    found = {row["task"]: row for row in await _rows(client, outcome)}
    lines = []
    for task in outcome.tasks:
        name = task.entity_name or task.entity
        row = found.get(task.id)
        if task_status(task) == "succeeded" and row is not None:
            lines.append(f"{name}: moved from {row['source']} to {row['destination']}")
            lines += [f"  {line}" for line in outcome_lines(row)]
        elif task_status(task) not in ENDED:
            lines.append(f"{name}: {task.kind} continues as task {task.id}")
    return lines


async def _details(client: RemoteConnection, outcome: SubmissionOutcome) -> Row:
    return {"migrations": await _rows(client, outcome)}


async def _rows(client: RemoteConnection, outcome: SubmissionOutcome) -> list[Row]:
    """Return the records of the migrations of ``outcome``, in its order."""
    rows = []
    for task in outcome.tasks:
        records = await client.migrations(task.entity)
        rows += [migration_row(record) for record in records if record.task == task.id]
    return rows


def _plan(
    names: Sequence[str], to: str, settings: common.MigrationSettings, options: SubmitOptions
) -> None:
    """Show checks and forecast of each migration. Raises ``PlanRefused`` where a check fails."""

    async def question(client: RemoteConnection) -> list[vrm.MigrationPlan]:
        return [
            await client.plan_migration(name, to, settings, _others(names, name))
            for name in dict.fromkeys(names)
        ]

    rows = [plan_row(plan) for plan in ask(options.datacenter, question)]
    document = {"plans": rows}
    for row in [] if options.json else rows:
        _show(row)
    refusals = [sentence for row in rows for sentence in _refusals(row)]
    if refusals:
        raise PlanRefused("\n".join(refusals), document)
    if options.json:
        output.document(document)


def _others(names: Sequence[str], name: str) -> list[str]:
    """Return ``names`` without ``name``, each once."""
    return [each for each in dict.fromkeys(names) if each != name]


def _show(plan: Row) -> None:
    console = output.console()
    way = f"from {plan['source']} to {plan['destination'] or 'no other host'}"
    console.print(f"{plan['vm_name']}: {way}", markup=False, soft_wrap=True)
    checks = plan["checks"]
    tables.show(
        console,
        [
            Column("CHECK", [check["name"] for check in checks]),
            Column("RESULT", [_result(check) for check in checks], coloured=True),
            Column("REASON", [check["reason"] or "" for check in checks], dispensable=1),
        ],
        "There were no checks.",
    )
    if plan["forecast"] is not None and plan["destination"] is not None:
        for line in paragraph(forecast_sentence(plan["forecast"])):
            console.print(line, soft_wrap=True)


def _result(check: Row) -> str:
    return "passed" if check["passed"] else "failed"


def _refusals(plan: Row) -> list[str]:
    """Return a sentence for each check that failed."""
    return [
        f"VM {plan['vm_name']} cannot be migrated: {check['reason'] or check['name']}"
        for check in plan["checks"]
        if not check["passed"]
    ]
