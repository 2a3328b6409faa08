"""``vm protect`` and ``vm unprotect``: standbys of VMs on other hosts."""

from __future__ import annotations

import uuid
from collections.abc import Sequence
from typing import Annotated

import typer

from cluster.api.operations.rows import Row
from cluster.api.values import duration
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.resources.vms import Vms
from cluster.cli.terminal import output, submission, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.exits import PlanRefused
from cluster.cli.terminal.fault_tolerance_rows import overhead_sentence, protection_row
from cluster.cli.terminal.submission import (
    Send,
    SubmissionOutcome,
    SubmitOptions,
    submits_tasks,
)
from cluster.cli.terminal.task_lines import task_lines, took
from cluster.cli.terminal.text import paragraph
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1 import pairs_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.pairs_pb2_grpc import FaultToleranceStub
from fusion.errors import InvalidInput

vm_fault_tolerance = typer.Typer()


@vm_fault_tolerance.command("protect")
@submits_tasks
def protect_vms(
    names: Vms,
    *,
    options: SubmitOptions,
    to: Annotated[
        str, typer.Option("--to", metavar="HOST", help="Host of the standby; default: the best.")
    ] = "",
    interval: Annotated[
        str, typer.Option(metavar="TIME", help="Time between two checkpoints.")
    ] = "50ms",
    timeout: Annotated[
        str, typer.Option(metavar="TIME", help="Silence after which the standby takes over.")
    ] = "500ms",
    dry_run: Annotated[
        bool, typer.Option("--dry-run", help="Show the checks and the overhead; change nothing.")
    ] = False,
) -> None:
    """Protect running VMs by standbys, which continue them if their hosts die.

    Nothing that a client was answered is lost, not even what was only in memory. After a failure
    the VM gets another standby.
    """
    settings = common.PairSettings(
        interval_s=_positive(interval, "--interval"), timeout_s=_positive(timeout, "--timeout")
    )
    if dry_run:
        _plan(names, to, settings, options)
        return

    def sender(client: RemoteConnection) -> Send:
        stub = FaultToleranceStub(client.channel)

        async def send(vm: str) -> vrm.Task:
            order = pb.ProtectVmOrder(
                request_id=uuid.uuid4().hex, vm=vm, host=to, settings=settings
            )
            plan = protection_row(await client.call(stub.PlanProtection, order))
            if plan["forecast"] is not None and all(each["passed"] for each in plan["checks"]):
                output.note(f"{vm}: expected: {overhead_sentence(plan['forecast'])}")
            return await client.call(stub.ProtectVm, order)

        return send

    submission.submit("vm", names, sender, _describe_protected, options)


@vm_fault_tolerance.command("unprotect")
@submits_tasks
def unprotect_vms(names: Vms, options: SubmitOptions) -> None:
    """End the protection of VMs, which run on without a standby."""

    def sender(client: RemoteConnection) -> Send:
        stub = FaultToleranceStub(client.channel)

        async def send(vm: str) -> vrm.Task:
            return await client.call(
                stub.UnprotectVm, pb.PairOrder(request_id=uuid.uuid4().hex, vm=vm)
            )

        return send

    async def describe(_: RemoteConnection, outcome: SubmissionOutcome) -> list[str]:
        return task_lines(outcome, lambda task: f"has no standby any longer after {took(task)}")

    submission.submit("vm", names, sender, describe, options)


async def _describe_protected(client: RemoteConnection, outcome: SubmissionOutcome) -> list[str]:
    stub = FaultToleranceStub(client.channel)
    pairs = (await client.call(stub.ListPairs, pb.ListPairsQuery())).pairs
    standbys = {pair.vm_name: pair.standby for pair in pairs}
    lines = task_lines(outcome, lambda task: f"is protected after {took(task)}")
    return [
        f"{line}, by a standby on {standby}"
        if (standby := standbys.get(line.partition(":")[0])) and " is protected" in line
        else line
        for line in lines
    ]


def _positive(text: str, option: str) -> float:
    value_s = duration(text, option)
    if not value_s > 0:
        raise InvalidInput(f"{option}: {text} is too short; write for example 500ms")
    return value_s


def _plan(
    names: Sequence[str], to: str, settings: common.PairSettings, options: SubmitOptions
) -> None:
    """Show checks and overhead for each VM. Raises ``PlanRefused`` where a check fails."""

    async def question(client: RemoteConnection) -> list[pb.ProtectionPlan]:
        stub = FaultToleranceStub(client.channel)
        return [
            await client.call(
                stub.PlanProtection, pb.ProtectVmOrder(vm=name, host=to, settings=settings)
            )
            for name in dict.fromkeys(names)
        ]

    rows = [protection_row(plan) for plan in ask(options.datacenter, question)]
    for row in [] if options.json else rows:
        _show(row)
    refusals = [
        f"VM {row['vm_name']} cannot be protected: {check['reason'] or check['name']}"
        for row in rows
        for check in row["checks"]
        if not check["passed"]
    ]
    if refusals:
        raise PlanRefused("\n".join(refusals), {"plans": rows})
    if options.json:
        output.document({"plans": rows})


def _show(plan: Row) -> None:
    console = output.console()
    way = f"on {plan['primary']}, with a standby on {plan['standby'] or 'no other host'}"
    console.print(f"{plan['vm_name']}: {way}", markup=False, soft_wrap=True)
    checks = plan["checks"]
    results = ["passed" if check["passed"] else "failed" for check in checks]
    tables.show(
        console,
        [
            Column("CHECK", [check["name"] for check in checks]),
            Column("RESULT", results, coloured=True),
            Column("REASON", [check["reason"] or "" for check in checks], dispensable=1),
        ],
        "There were no checks.",
    )
    if plan["forecast"] is not None:
        for line in paragraph(overhead_sentence(plan["forecast"])):
            console.print(line, soft_wrap=True)
