"""``host add`` and ``host remove``."""

from __future__ import annotations

from functools import partial
from typing import Annotated

import typer

from cluster.api.operations import hosts as operations
from cluster.api.operations.tasks import ENDED, task_status
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.terminal import submission
from cluster.cli.terminal.submission import SubmissionOutcome, SubmitOptions, submits_tasks
from cluster.cli.terminal.task_lines import took

Names = Annotated[list[str], typer.Argument(metavar="HOST...", help="Names of hosts.")]


@submits_tasks
def add(
    names: Names,
    *,
    options: SubmitOptions,
    cluster: Annotated[
        str, typer.Option(metavar="NAME", help="Its cluster, if there are several.")
    ] = "",
    like: Annotated[
        str, typer.Option(metavar="HOST", help="Take all that is not given from this host.")
    ] = "",
    rack: Annotated[str | None, typer.Option(metavar="NAME", help="Its rack.")] = None,
    sockets: Annotated[int | None, typer.Option(metavar="N", help="Processors.")] = None,
    cores: Annotated[int | None, typer.Option(metavar="N", help="Cores of each.")] = None,
    mhz: Annotated[
        str | None, typer.Option(metavar="SPEED", help="Speed of a core, such as 2.6GHz.")
    ] = None,
    memory: Annotated[
        str | None, typer.Option(metavar="SIZE", help="Memory, such as 256GiB.")
    ] = None,
    threads_per_core: Annotated[
        int | None, typer.Option(metavar="N", help="2 for hyper-threads.")
    ] = None,
    numa_nodes: Annotated[int | None, typer.Option(metavar="N", help="NUMA nodes.")] = None,
    cpu_generation: Annotated[
        str | None, typer.Option(metavar="NAME", help="Generation of its processors.")
    ] = None,
    boot: Annotated[
        str | None, typer.Option(metavar="TIME", help="Time from its power to its agent.")
    ] = None,
) -> None:
    """Add hosts to the running datacenter, and wait until they are in use.

    A host gets the hardware of the first one in its cluster and rack, unless options give other.

    Example: fusion host add cna-09 --like cna-01 --memory 512GiB
    """
    order = partial(
        operations.add,
        cluster=cluster,
        like=like,
        rack=rack,
        sockets=sockets,
        cores=cores,
        mhz=mhz,
        memory=memory,
        threads_per_core=threads_per_core,
        numa_nodes=numa_nodes,
        cpu_generation=cpu_generation,
        boot=boot,
    )
    submission.submit("host", names, order, partial(_describe, "added"), options)


@submits_tasks
def remove(names: Names, options: SubmitOptions) -> None:
    """Power hosts off, and take them out of the datacenter. They have to be in maintenance.

    Example: fusion host remove cna-09
    """
    submission.submit("host", names, operations.remove, partial(_describe, "removed"), options)


async def _describe(done: str, _: RemoteConnection, outcome: SubmissionOutcome) -> list[str]:
    lines = []
    for task in outcome.tasks:
        if task_status(task) == "succeeded":
            lines.append(f"{task.entity}: {done} after {took(task)}")
        elif task_status(task) not in ENDED:
            lines.append(f"{task.entity}: {task.kind} continues as task {task.id}")
    return lines
