"""Log of events: numbered, durable, and readable while it grows."""

from __future__ import annotations

from collections.abc import AsyncIterator, Callable, Iterator, Sequence
from dataclasses import dataclass
from enum import StrEnum
from typing import Any, NamedTuple, Protocol

from cluster.roles.vrm.tasks.broadcast import Broadcast
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.roles.vrm.tasks.tasks import Task
from cluster.runtime import hooks
from cluster.runtime.clock import Clock
from cluster.runtime.log import Logger
from fusion.base.retention import KEPT_EVENTS

log = Logger(__name__)

#: Number of events that are kept; numbers continue after older ones are deleted.
KEPT = KEPT_EVENTS
_TRIM_EVERY = 1_000
_PAGE = 500

_COLUMNS = "number, time_s, severity, kind, message, cluster, host, vm, task, about, vm_name"
_INSERT = f"INSERT INTO events ({_COLUMNS}) VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)"


class Severity(StrEnum):
    """Urgency of an event for an operator."""

    INFO = "info"
    WARNING = "warning"
    ERROR = "error"


class Subject(NamedTuple):
    """Names of the cluster, host and VM that an event is about; empty where there is none."""

    cluster: str = ""
    host: str = ""
    vm: str = ""
    vm_name: str = ""


class HasSubject(Protocol):
    """An object that events can be about: a VM or a host."""

    @property
    def subject(self) -> Subject: ...


@dataclass(frozen=True, slots=True)
class Event:
    """Record of something that happened; names that do not apply are empty.

    ``about`` is the name of another object, such as a datastore.
    """

    number: int
    time_s: float
    severity: Severity
    kind: str
    message: str
    cluster: str
    host: str
    vm: str
    task: str
    about: str = ""
    vm_name: str = ""


class Events:
    """The events of a datacenter."""

    def __init__(
        self, store: VrmStore, clock: Clock, name_of_vm: Callable[[str], str] = str
    ) -> None:
        self._name_of_vm = name_of_vm
        self._store = store
        self._clock = clock
        self._added = Broadcast()
        ((self._last,),) = store.read("SELECT ifnull(max(number), 0) FROM events")
        self.totals = dict.fromkeys(Severity, 0)
        self._emitted: dict[str, hooks.Event[[Event]]] = {}  # by kind

    def follow_kind(self, kind: str, follower: Callable[[Event], None]) -> None:
        """Call ``follower`` with each event of ``kind``, in the transaction that stores it."""
        self._emitted.setdefault(kind, hooks.Event()).follow(follower)

    def emit_about(
        self,
        about: HasSubject | None,
        severity: Severity,
        kind: str,
        message: str,
        *,
        host: HasSubject | None = None,
        task: Task | None = None,
    ) -> None:
        """Record an event about a VM or a host, if any, with the names of its cluster, host and VM.

        Give a ``host`` where the event is about a VM and another host than its present one.
        Without a VM or a host, it is about the object of its ``task``, such as a datastore.
        """
        cluster, host_name, vm, vm_name = about.subject if about is not None else Subject()
        if host is not None:
            host_name = host.subject.host
        self.emit(
            severity,
            kind,
            message,
            cluster=cluster,
            host=host_name,
            vm=vm,
            vm_name=vm_name,
            task=task.id if task is not None else "",
            about=task.entity_name if task is not None and about is None else "",
        )

    def emit(
        self,
        severity: Severity,
        kind: str,
        message: str,
        *,
        cluster: str = "",
        host: str = "",
        vm: str = "",
        vm_name: str = "",
        task: str = "",
        about: str = "",
    ) -> None:
        """Record an event, log it, and notify all readers that follow.

        Give the name of the object that it is ``about`` where that has no task, host or VM.
        """
        self._last += 1
        subjects = cluster, host, vm, task, about, vm_name or (vm and self._name_of_vm(vm))
        row = self._last, self._clock.now(), severity, kind, message, *subjects
        emitted = self._emitted.get(kind)
        if emitted is None:
            self._store.write(_INSERT, row)
        else:
            with self._store.transaction():
                self._store.write(_INSERT, row)
                emitted(Event(*row))
        if self._last % _TRIM_EVERY == 0:
            self._store.write("DELETE FROM events WHERE number <= ?", (self._last - KEPT,))
        self.totals[severity] += 1
        names = {"cluster": cluster, "host": host, "vm": vm, "task": task}
        getattr(log, severity)(
            message, kind=kind, **{each: names[each] for each in names if names[each]}
        )
        self._added.notify()

    async def watch(self, after: int, last: int, follow: bool) -> AsyncIterator[Event]:
        """Yield the events with a number above ``after``, in order.

        If ``last`` is positive, yield at most that many of the existing events. With ``follow``,
        continue with new ones. A slow reader delays no other: it reads from the store.
        """
        if last > 0:
            after = max(after, self._last - last)
        while True:
            page = self._page(after)
            for event in page:
                yield event
                after = event.number
            if page:
                continue
            if not follow:
                return
            await self._added.wait()

    def about(self, names: Sequence[str], last: int) -> list[Event]:
        """Return the ``last`` events about any of ``names``, hosts or VMs, in order."""
        marks = ", ".join("?" * len(names))
        rows = self._store.read(
            f"SELECT {_COLUMNS} FROM events WHERE host IN ({marks}) OR vm IN ({marks}) "
            "ORDER BY number DESC LIMIT ?",
            (*names, *names, last),
        )
        return [_event(row) for row in reversed(rows)]

    @property
    def last(self) -> int:
        """Number of the latest event."""
        return int(self._last)

    def any_except(self, severity: Severity) -> bool:
        """Return whether there is an event of another severity than ``severity``."""
        return bool(
            self._store.read("SELECT 1 FROM events WHERE severity != ? LIMIT 1", (severity,))
        )

    def all(self) -> Iterator[Event]:
        """Yield the events that are kept, in order."""
        after = 0
        while page := self._page(after):
            yield from page
            after = page[-1].number

    def _page(self, after: int) -> list[Event]:
        if after >= self._last:
            return []
        rows = self._store.read(
            f"SELECT {_COLUMNS} FROM events WHERE number > ? ORDER BY number LIMIT {_PAGE}",
            (after,),
        )
        return [_event(row) for row in rows]


def _event(row: tuple[Any, ...]) -> Event:
    return Event(row[0], row[1], Severity(row[2]), *row[3:])


def active_objects(store: VrmStore, kind: str) -> dict[str, None]:
    """Return the names of the objects with an active alarm from events of a ``kind``."""
    rows = store.read(
        "SELECT object FROM alarms WHERE name = ? AND cleared_s IS NULL ORDER BY object", (kind,)
    )
    return {name: None for (name,) in rows}
