"""Operations on VMs, each reported with the state and the host that its VM has afterwards."""

from __future__ import annotations

from functools import partial

from cluster.api.operations.tasks import TaskOrder, task_status
from cluster.api.operations.vms import vm_state
from cluster.api.worlds.remote import RemoteConnection
from cluster.cli.terminal import submission
from cluster.cli.terminal.submission import (
    SubmissionOutcome,
    SubmitOptions,
)
from cluster.cli.terminal.task_lines import task_lines, took
from cluster.cli.terminal.vm_changes import changes_at_restart
from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.errors import FusionError


def submit_orders(names: list[str], order: TaskOrder, done: str, options: SubmitOptions) -> None:
    """Send ``order`` for every VM of ``names``; ``done`` describes the VMs afterwards."""
    describe = partial(_describe, done=done)
    submission.submit("vm", names, order, describe, options)


async def _describe(client: RemoteConnection, outcome: SubmissionOutcome, done: str) -> list[str]:
    """Return the state of each VM whose task succeeded, and the ids of tasks under way."""
    now: dict[str, vrm.Vm] = {}
    ended = [task for task in outcome.tasks if task_status(task) == "succeeded"]
    if ended and done != "deleted":
        try:
            now = {vm.id: vm for vm in await client.vms([task.entity for task in ended])}
        except FusionError:
            now = {}  # one of them was deleted since
    return task_lines(
        outcome,
        lambda task: (
            f"{done} in {took(task)}{_state_now(now.get(task.entity), done)}"
            f"{_waiting(now.get(task.entity), done)}"
        ),
    )


def _waiting(vm: vrm.Vm | None, done: str) -> str:
    """Return the changes that a changed VM will have after its next restart."""
    if vm is None or done != "changed" or not vm.HasField("at_restart"):
        return ""
    return f"; at its next restart: {changes_at_restart(vm)}"


def _state_now(vm: vrm.Vm | None, done: str) -> str:
    if vm is None or vm_state(vm) == done:
        return ""
    return f"; {vm_state(vm)}" + (f" on {vm.host}" if vm.host else "")
