"""Tasks during which a datastore stays closed, and the refusal of conflicting orders."""

from __future__ import annotations

from collections.abc import Collection

from cluster.roles.vrm.tasks.tasks import Tasks
from fusion.errors import Refused
from fusion.storage.growth import ChangeKind

#: Kinds of these tasks.
EVACUATE = "datastore.evacuate"
DELETE = ChangeKind.DELETE.value

_ACTIVITY_OF = {EVACUATE: "emptied", DELETE: "deleted"}


def check_idle(tasks: Tasks, datastore: str, kinds: Collection[str] = (EVACUATE, DELETE)) -> None:
    """Raise ``Refused`` while a task of one of these ``kinds`` works on ``datastore``."""
    for task in tasks.under_way():
        if task.entity == datastore and task.kind in kinds:
            activity = _ACTIVITY_OF[task.kind]
            raise Refused(
                f"datastore {datastore} is being {activity} by task {task.id}; wait for it to "
                "finish"
            )
