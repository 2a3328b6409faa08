"""``template``: frozen images from which VMs are made."""

from __future__ import annotations

import sys
from functools import partial
from typing import Annotated

import typer

from cluster.api.operations import clones as operations
from cluster.api.operations.tasks import TaskOrder
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.resources.vm_clones import (
    Cluster,
    Count,
    Datastore,
    Linked,
    Name,
    Start,
    made_in,
)
from cluster.cli.terminal import output, submission, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.cli.terminal.submission import (
    SubmissionOutcome,
    SubmitOptions,
    submits_tasks,
)
from cluster.cli.terminal.task_lines import submit_timed, task_lines
from fusion.errors import InvalidInput
from fusion.units import format_duration

templates = typer.Typer(help="Create templates, and deploy VMs from them.", no_args_is_help=True)

Template = Annotated[str, typer.Argument(metavar="TEMPLATE", help="Name of the template.")]
Source = Annotated[
    str,
    typer.Option("--from", metavar="VM[/SNAPSHOT]", help="Source VM, or one of its snapshots."),
]


@templates.command("create")
@submits_tasks
def create_template(name: Template, source: Source, options: SubmitOptions) -> None:
    """Create a template from a VM's disks, even while the VM is running."""
    _submit(name, partial(operations.create_template, source=source), "created", options)


@templates.command("update")
@submits_tasks
def update_template(
    name: Template,
    source: Source,
    options: SubmitOptions,
    yes: Annotated[bool, typer.Option("--yes", "-y", help="Do not ask for confirmation.")] = False,
) -> None:
    """Replace a template's image.

    Linked clones get the new image the next time they start, and lose any changes to their first
    disk. An HA restart or waking from hibernation doesn't update a clone.
    """
    if not yes:
        _confirm(name, options.datacenter)
    _submit(name, partial(operations.update_template, source=source), "updated", options)


@templates.command("deploy")
@submits_tasks
def deploy_template(
    template: Template,
    name: Name,
    *,
    options: SubmitOptions,
    count: Count = 1,
    linked: Linked = False,
    start: Start = False,
    cluster: Cluster = "",
    datastore: Datastore = "",
) -> None:
    """Deploy VMs from a template. Either all VMs are created or none."""
    clones = operations.clone_settings(
        name, count=count, linked=linked, start=start, cluster=cluster, datastore=datastore
    )
    order = partial(operations.deploy_template, clones=clones)
    submit_timed("template", [template], order, made_in(name, count, linked=linked), options)


@templates.command("delete")
@submits_tasks
def delete_template(name: Template, options: SubmitOptions) -> None:
    """Delete a template that has no linked clones."""
    _submit(name, operations.delete_template, "deleted", options)


@templates.command("list")
def list_templates(datacenter: DatacenterName = None, json: Json = False) -> None:
    """List templates, oldest first."""
    rows = ask(datacenter, operations.list_templates)
    if json:
        output.document({"templates": rows})
        return
    columns = [
        Column("TEMPLATE", [row["name"] for row in rows]),
        Column("SOURCE VM", [row["vm"] for row in rows]),
        Column("TAKEN AT", [format_duration(row["taken_s"]) for row in rows], right=True),
        Column("MEMORY", ["yes" if row["memory"] else "no" for row in rows]),
        Column("LINKED CLONES", [str(row["clones"]) for row in rows], right=True),
        Column("OUTDATED", [str(row["outdated"]) for row in rows], right=True),
    ]
    tables.show(output.console(), columns, "There are no templates.")


def _confirm(name: str, datacenter: str | None) -> None:
    """Ask whether linked clones may lose what they have written. Raises ``InvalidInput``."""
    rows = ask(datacenter, operations.list_templates)
    clones = sum(row["clones"] for row in rows if row["name"] == name)
    if not clones:
        return
    output.note(
        f"{clones} linked clones use template {name}. The next time they start, they will lose "
        "any changes to their first disk, and clients will count those entries as rolled back."
    )
    if not sys.stdin.isatty():
        raise InvalidInput("--yes: required to confirm the update when not running in a terminal")
    typer.confirm("Update the template?", abort=True, err=True)


def _submit(name: str, order: TaskOrder, done: str, options: SubmitOptions) -> None:
    async def describe(_: RemoteConnection, outcome: SubmissionOutcome) -> list[str]:
        return task_lines(outcome, lambda _: done)

    submission.submit("template", [name], order, describe, options)
