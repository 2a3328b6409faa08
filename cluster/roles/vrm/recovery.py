"""Recovery of tasks that a restart of the VRM interrupted."""

from __future__ import annotations

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.tasks.kinds import RESTARTED


def resume_tasks(core: Core) -> None:
    """Have the capability of every open task resume it, oldest first.

    No agent has reported yet: agents are right about what runs, and the store about what should.
    """
    with core.store.transaction():
        for task in core.tasks.under_way():
            kind = core.kinds.find(task.kind)
            if kind is not None:
                kind.resume(task)
            else:
                core.tasks.fail(
                    task, f"{RESTARTED}, and this version doesn't support {task.kind} tasks"
                )
