"""Registry of the kinds of tasks, filled by the capabilities that open them."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterator
from dataclasses import dataclass

from cluster.roles.vrm.tasks.tasks import Task

#: Beginning of messages about interrupted tasks.
RESTARTED = "the VRM was restarted"

#: Continues a task that a restart of the VRM interrupted, or ends it.
Resume = Callable[[Task], None]

#: Cancels a task. Raises ``Refused`` if it is too late.
Cancel = Callable[[Task], Awaitable[None]]


@dataclass(frozen=True, slots=True)
class TaskKind:
    """A kind of task. Without ``cancel``, it can be cancelled only while it is pending."""

    name: str
    resume: Resume
    cancel: Cancel | None


class TaskKinds:
    """All kinds of tasks, by name."""

    def __init__(self) -> None:
        self._kinds: dict[str, TaskKind] = {}

    def register(self, name: str, resume: Resume, cancel: Cancel | None = None) -> None:
        """Add a kind. ``resume`` is called within a transaction, before any agent has reported."""
        if name in self._kinds:
            raise ValueError(f"task kind {name!r} already exists")
        self._kinds[name] = TaskKind(name, resume, cancel)

    def find(self, name: str) -> TaskKind | None:
        return self._kinds.get(name)

    def __iter__(self) -> Iterator[TaskKind]:
        return iter(self._kinds.values())
