"""``template``: frozen images from which VMs are made."""

from __future__ import annotations

import sys
import uuid
from collections.abc import Awaitable, Callable
from typing import Annotated

import typer

from cluster.api.operations.rows import Row
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.resources.vm_clones import (
    Cluster,
    Count,
    Datastore,
    Linked,
    Name,
    Start,
    submit_clones,
)
from cluster.cli.terminal import output, submission, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.cli.terminal.submission import (
    Send,
    SubmissionOutcome,
    SubmitOptions,
    submits_tasks,
)
from cluster.cli.terminal.task_lines import task_lines
from cluster.rpc.v1 import clones_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.clones_pb2_grpc import TemplatesStub
from fusion.errors import InvalidInput
from fusion.units import format_duration

templates = typer.Typer(
    help="Templates: frozen images from which VMs are made.", no_args_is_help=True
)

Template = Annotated[str, typer.Argument(metavar="TEMPLATE", help="Name of the template.")]
Source = Annotated[
    str,
    typer.Option(
        "--from", metavar="VM[/SNAPSHOT]", help="VM with the disks, as they are or in a snapshot."
    ),
]

#: Returns the method of the VRM for an order.
_Method = Callable[[TemplatesStub], Callable[[pb.TemplateOrder], Awaitable[vrm.Task]]]


@templates.command("create")
@submits_tasks
def create_template(name: Template, source: Source, options: SubmitOptions) -> None:
    """Make a template of the disks of a VM, which may be running."""
    _freeze(lambda stub: stub.CreateTemplate, name, source, "created", options)


@templates.command("update")
@submits_tasks
def update_template(
    name: Template,
    source: Source,
    options: SubmitOptions,
    yes: Annotated[
        bool, typer.Option("--yes", "-y", help="Do not ask for a confirmation.")
    ] = False,
) -> None:
    """Give a template another image.

    Its linked clones get that when they are started the next time, and lose what they have written
    to their first disks. Restarts after a failure and wakes do not update them.
    """
    if not yes:
        _confirm(name, options.datacenter)
    _freeze(lambda stub: stub.UpdateTemplate, name, source, "updated", options)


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
    """Make VMs from a template. All of them are made, or none."""
    clones = pb.CloneSettings(
        name=name,
        count=max(count, 0),
        linked=linked,
        start=start,
        cluster=cluster,
        datastore=datastore,
    )

    def sender(client: RemoteConnection) -> Send:
        async def send(template: str) -> vrm.Task:
            request = pb.DeployTemplateRequest(
                request_id=uuid.uuid4().hex, template=template, clones=clones
            )
            return await client.call(TemplatesStub(client.channel).DeployTemplate, request)

        return send

    submit_clones("template", template, clones, sender, options)


@templates.command("delete")
@submits_tasks
def delete_template(name: Template, options: SubmitOptions) -> None:
    """Delete a template that has no linked clones."""

    def sender(client: RemoteConnection) -> Send:
        async def send(template: str) -> vrm.Task:
            request = pb.DeleteTemplateRequest(request_id=uuid.uuid4().hex, template=template)
            return await client.call(TemplatesStub(client.channel).DeleteTemplate, request)

        return send

    _submit(name, sender, "deleted", options)


@templates.command("list")
def list_templates(datacenter: DatacenterName = None, json: Json = False) -> None:
    """List the templates, oldest first."""
    rows = [_row(template) for template in _found(datacenter)]
    if json:
        output.document({"templates": rows})
        return
    columns = [
        Column("TEMPLATE", [row["name"] for row in rows]),
        Column("IMAGE OF", [row["vm"] for row in rows]),
        Column("TAKEN AT", [format_duration(row["taken_s"]) for row in rows], right=True),
        Column("MEMORY", ["yes" if row["memory"] else "no" for row in rows]),
        Column("LINKED CLONES", [str(row["clones"]) for row in rows], right=True),
        Column("OUTDATED", [str(row["outdated"]) for row in rows], right=True),
    ]
    tables.show(output.console(), columns, "There are no templates.")


def _found(datacenter: str | None) -> list[pb.Template]:
    async def question(client: RemoteConnection) -> pb.ListTemplatesReply:
        stub = TemplatesStub(client.channel)
        return await client.call(stub.ListTemplates, pb.ListTemplatesRequest())

    return list(ask(datacenter, question).templates)


def _row(template: pb.Template) -> Row:
    return {
        "name": template.name,
        "vm": template.vm,
        "taken_s": template.taken_s,
        "memory": template.memory,
        "clones": template.clones,
        "outdated": template.outdated,
    }


def _confirm(name: str, datacenter: str | None) -> None:
    """Ask whether linked clones may lose what they have written. Raises ``InvalidInput``."""
    clones = sum(each.clones for each in _found(datacenter) if each.name == name)
    if not clones:
        return
    output.note(
        f"{clones} linked clones read template {name}. When they are started the next time, they "
        "lose what they have written to their first disks: clients count those entries as rolled "
        "back."
    )
    if not sys.stdin.isatty():
        raise InvalidInput("--yes: give it to confirm that, or run the command in a terminal")
    typer.confirm("Update the template?", abort=True, err=True)


def _freeze(method: _Method, name: str, source: str, done: str, options: SubmitOptions) -> None:
    vm, _, snapshot = source.partition("/")

    def sender(client: RemoteConnection) -> Send:
        async def send(template: str) -> vrm.Task:
            order = pb.TemplateOrder(
                request_id=uuid.uuid4().hex, template=template, vm=vm, snapshot=snapshot
            )
            return await client.call(method(TemplatesStub(client.channel)), order)

        return send

    _submit(name, sender, done, options)


def _submit(
    name: str, sender: Callable[[RemoteConnection], Send], done: str, options: SubmitOptions
) -> None:
    async def describe(_: RemoteConnection, outcome: SubmissionOutcome) -> list[str]:
        return task_lines(outcome, lambda _: done)

    submission.submit("template", [name], sender, describe, options)
