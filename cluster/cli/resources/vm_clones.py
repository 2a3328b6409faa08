"""``vm clone``: new VMs with the disks of another one."""

from __future__ import annotations

from functools import partial
from typing import Annotated

import typer

from cluster.api.operations import clones as operations
from cluster.cli.resources.vms import Vm
from cluster.cli.terminal.submission import (
    SubmitOptions,
    submits_tasks,
)
from cluster.cli.terminal.task_lines import submit_timed

vm_clones = typer.Typer()

Name = Annotated[
    str,
    typer.Argument(
        metavar="NAME",
        help="Name of the new VM. With --count 100, the names are NAME-001 to NAME-100.",
    ),
]
Count = Annotated[int, typer.Option("--count", metavar="N", help="Number of new VMs.")]
Linked = Annotated[
    bool,
    typer.Option(
        "--linked",
        help="Create linked clones: the first disk shares the source image instead of copying "
        "it, and other disks are empty.",
    ),
]
Start = Annotated[bool, typer.Option("--start/--no-start", help="Also start the new VMs.")]
Cluster = Annotated[
    str,
    typer.Option(
        "--cluster",
        metavar="CLUSTER",
        help="Cluster for the new VMs; default: the source's cluster.",
    ),
]
Datastore = Annotated[
    str,
    typer.Option(
        "--datastore",
        metavar="DATASTORE",
        help="Datastore for the new VMs, on the same array; default: the source's datastore.",
    ),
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
        typer.Option(
            "--from-snapshot",
            metavar="SNAPSHOT",
            help="Clone this snapshot instead of the current state.",
        ),
    ] = "",
    start: Start = False,
    cluster: Cluster = "",
    datastore: Datastore = "",
) -> None:
    """Clone a VM, even while it is running.

    Clones get the VM's disks and settings, but their own IDs and addresses. Either all clones are
    created or none.

    Examples:

    fusion vm clone web-01 web-02

    fusion vm clone master desk --linked --count 100 --start
    """
    clones = operations.clone_settings(
        name, count=count, linked=linked, start=start, cluster=cluster, datastore=datastore
    )
    order = partial(operations.clone_vm, clones=clones, snapshot=from_snapshot)
    submit_timed("vm", [vm], order, made_in(name, count, linked=linked), options)


def made_in(name: str, count: int, *, linked: bool) -> str:
    """Return a phrase such as ``3 linked clones desk made in``."""
    kind = "linked clone" if linked else "clone"
    return (
        f"{count} {kind}s named {name}-* created in" if count > 1 else f"{kind} {name} created in"
    )
