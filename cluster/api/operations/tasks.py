"""Tasks: orders that take time."""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from typing import Any

from cluster.api.connection import Connection, only
from cluster.api.operations.rows import Row
from cluster.rpc.pauses import paused_s
from cluster.rpc.v1 import agent_pb2 as agent
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from fusion.base.reasons import about

#: Final states of tasks.
ENDED = frozenset({"succeeded", "failed", "cancelled"})

#: Requests a task on the part of that name.
TaskOrder = Callable[[Connection, str], Coroutine[Any, Any, vrm.Task]]


def task_row(task: vrm.Task) -> Row:
    row = {
        "id": task.id,
        "kind": task.kind,
        "entity": task.entity,
        "entity_name": task.entity_name or task.entity,
        "status": task_status(task),
        "progress_percent": task.progress_percent,
        "reason": task.reason or None,
        "started_s": task.started_s,
        "ended_s": task.ended_s if task.ended_s >= 0 else None,
        "cancellable": task.cancellable,
    }
    if task.HasField("migration"):
        row["migration"] = progress_row(task.migration)
    return row


def progress_row(progress: agent.MigrationProgress) -> Row:
    """Return the progress of a migration; all sizes but ``wire_bytes`` are uncompressed."""
    phase = agent.MigrationPhase.Name(progress.phase).removeprefix("MIGRATION_PHASE_")
    return {
        "phase": phase.lower().replace("_", "-"),
        "round": progress.round,
        "raw_bytes": progress.raw_bytes,
        "wire_bytes": progress.wire_bytes,
        "disk_bytes": progress.disk_bytes,
        "remaining_bytes": progress.remaining_bytes,
        "rate_bytes_s": progress.rate_bytes_s,
        "dirty_bytes_s": progress.dirty_bytes_s,
        "throttle_share": progress.throttle_share,
        "elapsed_s": progress.elapsed_s,
        "left_s": progress.left_s if progress.left_s >= 0 else None,
        "downtime_s": paused_s(progress),
        "zero_pages": progress.zero_pages,
        "checked_pages": progress.checked_pages,
    }


def task_status(task: vrm.Task) -> str:
    return vrm.TaskStatus.Name(task.status).removeprefix("TASK_STATUS_").lower()


async def until_ended(connection: Connection, task_id: str) -> vrm.Task:
    """Return the final state of a task."""
    *_, last = [task async for task in connection.watch_task(task_id)]
    return last


def failure_of(task: Row) -> str:
    """Return a sentence if a task has failed or was cancelled, and else nothing."""
    if task["status"] == "failed":
        return about(task["entity_name"], task["reason"] or "no reason was given")
    if task["status"] == "cancelled":
        return f"{task['entity_name']}: {task['kind']} was cancelled"
    return ""


async def find_task(connection: Connection, task_id: str) -> vrm.Task:
    return only(await connection.tasks([task_id]), "task", task_id)


async def cancel_task(connection: Connection, task_id: str) -> vrm.Task:
    """Cancel a task that can still be undone; it may end later."""
    stub = VrmStub(connection.channel)
    return await connection.call(stub.CancelTask, vrm.CancelTaskRequest(id=task_id))
