"""Lines that report the outcome of tasks to people."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from cluster.api.connection import Connection
from cluster.api.operations.tasks import ENDED, TaskOrder, task_status
from cluster.cli.terminal.submission import SubmissionOutcome, SubmitOptions, submit
from cluster.rpc.v1 import vrm_pb2 as vrm
from fusion.units import format_duration


def submit_timed(
    kind: str, names: Sequence[str], order: TaskOrder, done: str, options: SubmitOptions
) -> None:
    """Send ``order`` for each of ``names``, and print ``done`` with the time that each took."""

    async def describe(_: Connection, outcome: SubmissionOutcome) -> list[str]:
        return task_lines(outcome, lambda task: f"{done} {took(task)}")

    submit(kind, names, order, describe, options)


def took(task: vrm.Task) -> str:
    """Return the duration of a task that has ended."""
    return format_duration(max(0.0, task.ended_s - task.started_s))


def task_lines(outcome: SubmissionOutcome, done: Callable[[vrm.Task], str]) -> list[str]:
    """Return a line for each task that succeeded, which ``done`` describes, or that continues."""
    lines = []
    for task in outcome.tasks:
        name, status = task.entity_name or task.entity, task_status(task)
        if status == "succeeded":
            lines.append(f"{name}: {done(task)}")
        elif status not in ENDED:
            lines.append(f"{name}: {task.kind} is running as task {task.id}")
    return lines
