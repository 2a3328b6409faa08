"""``vm protect`` and ``vm unprotect``: standbys of VMs on other hosts."""

from __future__ import annotations

from typing import Annotated

import typer

from cluster.api.connection import Connection
from cluster.api.operations import fault_tolerance as operations
from cluster.api.operations.rows import Row
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.resources.vms import Vms
from cluster.cli.terminal import output, submission
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.plans import show_plans
from cluster.cli.terminal.submission import (
    SubmissionOutcome,
    SubmitOptions,
    submits_tasks,
)
from cluster.cli.terminal.task_lines import submit_timed, task_lines, took
from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.units import format_duration, format_rate

vm_fault_tolerance = typer.Typer()


@vm_fault_tolerance.command("protect")
@submits_tasks
def protect_vms(
    names: Vms,
    *,
    options: SubmitOptions,
    to: Annotated[
        str,
        typer.Option("--to", metavar="HOST", help="Host for the standby; default: the best host."),
    ] = "",
    interval: Annotated[
        str, typer.Option(metavar="TIME", help="Time between checkpoints.")
    ] = "50ms",
    timeout: Annotated[
        str,
        typer.Option(
            metavar="TIME", help="How long the standby waits for a heartbeat before taking over."
        ),
    ] = "500ms",
    dry_run: Annotated[
        bool, typer.Option("--dry-run", help="Only show the checks and the expected overhead.")
    ] = False,
) -> None:
    """Turn on fault tolerance (FT): a standby takes over if the VM's host dies.

    The VMs must be running. Data acknowledged to a client is never lost, even if it was only in
    memory. After a failure, the VM gets a new standby.
    """
    settings = operations.pair_settings(interval, timeout)

    async def plans(client: RemoteConnection) -> list[Row]:
        return [
            await operations.plan_protection(client, name, to, settings)
            for name in dict.fromkeys(names)
        ]

    if dry_run:
        show_plans(ask(options.datacenter, plans), "protected", _texts, json=options.json)
        return

    async def order(client: Connection, vm: str) -> vrm.Task:
        plan = await operations.plan_protection(client, vm, to, settings)
        if plan["forecast"] is not None and all(each["passed"] for each in plan["checks"]):
            output.note(f"{vm}: expected: {_overhead(plan['forecast'])}")
        return await operations.protect_vm(client, vm, to, settings)

    submission.submit("vm", names, order, _describe_protected, options)


@vm_fault_tolerance.command("unprotect")
@submits_tasks
def unprotect_vms(names: Vms, options: SubmitOptions) -> None:
    """Turn off fault tolerance; the VMs keep running without a standby."""
    submit_timed("vm", names, operations.unprotect_vm, "fault tolerance turned off in", options)


async def _describe_protected(client: RemoteConnection, outcome: SubmissionOutcome) -> list[str]:
    pairs, machines = await operations.list_pairs(client), client.deployment.machines()
    standbys = {pair["vm_name"]: pair["standby"] for pair in pairs}
    for pair in pairs:
        if (machine := machines.get(pair["standby"])) and machine == machines.get(pair["primary"]):
            output.warning(
                f"both of {pair['vm_name']}'s hosts are running on machine {machine}, so it won't "
                "survive the loss of that machine; choose the standby host with --to"
            )
    lines = task_lines(outcome, lambda task: f"is protected after {took(task)}")
    return [
        f"{line}, by a standby on {standby}"
        if (standby := standbys.get(line.partition(":")[0])) and " is protected" in line
        else line
        for line in lines
    ]


def _texts(plan: Row) -> tuple[str, str]:
    hosts = f"on {plan['primary']}, with a standby on {plan['standby'] or 'no other host'}"
    return hosts, "" if plan["forecast"] is None else _overhead(plan["forecast"])


def _overhead(forecast: Row) -> str:
    """Return the forecast of the overhead as text."""
    return (
        f"protected after {format_duration(forecast['copy_s'])}, then a checkpoint every "
        f"{format_duration(forecast['interval_s'])} with a {format_duration(forecast['pause_s'])} "
        f"pause: responses are delayed by {format_duration(forecast['latency_s'])}, the guest's "
        f"work takes {100 * forecast['slowdown']:.0f} % longer, and the migration network carries "
        f"{format_rate(8 * forecast['wire_bytes_s'])}"
    )
