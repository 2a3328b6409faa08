"""Tasks."""

from __future__ import annotations

from typing import Any

from cluster.rpc.v1 import vrm_pb2 as pb
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.telemetry.state_history.sections.section import Channel, Patch, instants, word


class Tasks:
    """The table ``tasks``."""

    def __init__(self, channel: Channel) -> None:
        self._vrm = VrmStub(channel)
        self._generation = 0
        self._changes = 0

    async def read(self, states: pb.States, patch: Patch) -> None:
        if states.generation != self._generation:
            self._generation, self._changes = states.generation, 0
        if states.task_changes == self._changes:
            return
        answer = await self._vrm.ListTasks(pb.ListTasksQuery(after_change=self._changes))
        self._changes = answer.changes
        if answer.tasks:
            patch.tables["tasks"] = {
                task.id: {**task_row(task), **instants(task, "started", "ended")}
                for task in answer.tasks
            }


def task_row(task: pb.Task) -> dict[str, Any]:
    """Return ``task`` without its instants."""
    return {
        "kind": task.kind,
        "about": task.entity_name or task.entity,
        "status": word(pb.TaskStatus, task.status, "TASK_STATUS_"),
        "percent": task.progress_percent,
        "reason": task.reason,
        "cancellable": task.cancellable,
        "unstarted": task.unstarted,
    }
