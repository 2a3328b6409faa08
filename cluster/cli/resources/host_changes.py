"""``host add`` and ``host remove``."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from functools import partial
from typing import Annotated

import typer

from cluster.api.connection import Connection
from cluster.api.operations import hosts as operations
from cluster.api.operations.faults import explain_escape
from cluster.api.operations.host_votes import explain_votes
from cluster.api.operations.tasks import ENDED, TaskOrder, task_status
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.terminal import output, submission
from cluster.cli.terminal.submission import SubmissionOutcome, SubmitOptions, submits_tasks
from cluster.cli.terminal.task_lines import took
from cluster.rpc.v1 import vrm_pb2

Names = Annotated[list[str], typer.Argument(metavar="HOST...", help="Names of the hosts.")]


@submits_tasks
def add(
    names: Names,
    *,
    options: SubmitOptions,
    cluster: Annotated[
        str,
        typer.Option(metavar="CLUSTER", help="Cluster to join; needed only if there are several."),
    ] = "",
    like: Annotated[
        str,
        typer.Option(metavar="HOST", help="Copy any unspecified settings from this host."),
    ] = "",
    rack: Annotated[
        str | None, typer.Option(metavar="NAME", help="Rack that the host is in.")
    ] = None,
    sockets: Annotated[int | None, typer.Option(metavar="N", help="Number of CPU sockets.")] = None,
    cores: Annotated[
        int | None, typer.Option(metavar="N", help="Number of cores per socket.")
    ] = None,
    mhz: Annotated[
        str | None, typer.Option(metavar="SPEED", help="Core clock speed, such as 2.6GHz.")
    ] = None,
    memory: Annotated[
        str | None, typer.Option(metavar="SIZE", help="Memory size, such as 256GiB.")
    ] = None,
    threads_per_core: Annotated[
        int | None,
        typer.Option(metavar="N", help="Threads per core: 2 with hyper-threading, otherwise 1."),
    ] = None,
    numa_nodes: Annotated[
        int | None, typer.Option(metavar="N", help="Number of NUMA nodes.")
    ] = None,
    cpu_generation: Annotated[
        str | None,
        typer.Option(
            metavar="NAME", help="CPU generation, which determines migration compatibility (EVC)."
        ),
    ] = None,
    boot: Annotated[
        str | None,
        typer.Option(
            metavar="TIME",
            help="Boot time, from power-on until the host agent starts, such as 30s.",
        ),
    ] = None,
) -> None:
    """Add hosts to the running datacenter, and wait until they are in service.

    By default, a new host gets the same hardware as the first host in its cluster and rack.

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
    warned = with_warning(order, explain_escape)
    submission.submit("host", names, warned, partial(_describe, "added"), options)


@submits_tasks
def remove(names: Names, options: SubmitOptions) -> None:
    """Remove hosts; they must be in maintenance mode, faulty or powered off.

    Example: fusion host remove cna-09
    """
    order = with_warning(operations.remove, partial(explain_votes, removed=True))
    submission.submit("host", names, order, partial(_describe, "removed"), options)


def with_warning(
    order: TaskOrder, explain: Callable[[Connection, str], Awaitable[str]]
) -> TaskOrder:
    """Return ``order``, which prints the warning of ``explain`` once it is accepted."""

    async def send(connection: Connection, host: str) -> vrm_pb2.Task:
        warning = await explain(connection, host)
        task = await order(connection, host)
        if warning:
            output.warning(warning)
        return task

    return send


async def _describe(done: str, _: RemoteConnection, outcome: SubmissionOutcome) -> list[str]:
    lines = []
    for task in outcome.tasks:
        if task_status(task) == "succeeded":
            lines.append(f"{task.entity}: {done} after {took(task)}")
        elif task_status(task) not in ENDED:
            lines.append(f"{task.entity}: {task.kind} is running as task {task.id}")
    return lines
