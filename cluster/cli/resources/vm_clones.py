"""``vm clone``: new VMs with the disks of another one."""

from __future__ import annotations

import uuid
from collections.abc import Callable
from typing import Annotated

import typer

from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.resources.vms import Vm
from cluster.cli.terminal import submission
from cluster.cli.terminal.submission import (
    Send,
    SubmissionOutcome,
    SubmitOptions,
    submits_tasks,
)
from cluster.cli.terminal.task_lines import task_lines, took
from cluster.rpc.v1 import clones_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.clones_pb2_grpc import ClonesStub

vm_clones = typer.Typer()

Name = Annotated[
    str,
    typer.Argument(
        metavar="NAME",
        help="Name of the new VM. With --count 100: NAME-001 to NAME-100.",
    ),
]
Count = Annotated[int, typer.Option("--count", metavar="N", help="Number of new VMs.")]
Linked = Annotated[
    bool,
    typer.Option(
        "--linked",
        help="Let the first disk read the image instead of a copy; other disks are empty.",
    ),
]
Start = Annotated[bool, typer.Option("--start/--no-start", help="Start the new VMs as well.")]
Cluster = Annotated[
    str, typer.Option("--cluster", metavar="NAME", help="Another cluster than that of the source.")
]
Datastore = Annotated[
    str, typer.Option("--datastore", metavar="NAME", help="Another datastore of the same array.")
]


@vm_clones.command("clone")
@submits_tasks
def clone_vm(
    vm: Vm,
    name: Name,
    *,
    options: SubmitOptions,
    count: Count = 1,
    linked: Linked = False,
    from_snapshot: Annotated[
        str,
        typer.Option("--from-snapshot", metavar="S", help="Clone this snapshot, not the VM as is."),
    ] = "",
    start: Start = False,
    cluster: Cluster = "",
    datastore: Datastore = "",
) -> None:
    """Make new VMs with the disks of a VM, which may be running.

    They have its settings, and their own identity and addresses. All of them are made, or none.

    Examples:

    fusion vm clone web-01 web-02

    fusion vm clone master desk --linked --count 100 --start
    """
    clones = pb.CloneSettings(
        name=name,
        count=max(count, 0),
        linked=linked,
        start=start,
        cluster=cluster,
        datastore=datastore,
    )

    def sender(client: RemoteConnection) -> Send:
        async def send(vm: str) -> vrm.Task:
            request = pb.CloneVmRequest(
                request_id=uuid.uuid4().hex, vm=vm, snapshot=from_snapshot, clones=clones
            )
            return await client.call(ClonesStub(client.channel).CloneVm, request)

        return send

    submit_clones("vm", vm, clones, sender, options)


def submit_clones(
    kind: str,
    source: str,
    clones: pb.CloneSettings,
    sender: Callable[[RemoteConnection], Send],
    options: SubmitOptions,
) -> None:
    """Request clones of ``source``, a ``vm`` or ``template``, and print the outcome."""
    made = "linked clone" if clones.linked else "clone"
    made = f"{clones.count} {made}s {clones.name}" if clones.count > 1 else f"{made} {clones.name}"

    async def describe(_: RemoteConnection, outcome: SubmissionOutcome) -> list[str]:
        return task_lines(outcome, lambda task: f"{made} made in {took(task)}")

    submission.submit(kind, [source], sender, describe, options)
