"""Events of the VRM."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from enum import StrEnum
from fnmatch import fnmatchcase
from typing import overload

from cluster.api import values
from cluster.api.errors import Unreachable
from cluster.api.handles.handle import Driven
from cluster.api.handles.records import Json, Record, Records
from cluster.api.operations.arguments import MOST_32
from cluster.api.operations.events import list_events
from cluster.api.values import Duration

__all__ = ["Event", "Events", "Severity"]


#: Emulated time between two checks of events that are followed.
_POLL_S = 0.25


class Severity(StrEnum):
    """Severity of an event."""

    INFO = "info"
    WARNING = "warning"
    ERROR = "error"


class Event(Record):
    """Something that the VRM has recorded."""

    number: int
    time_s: float
    severity: Severity
    #: Such as ``host.faulty``.
    kind: str
    message: str
    cluster: str | None
    host: str | None
    vm: str | None
    task: str | None

    def __str__(self) -> str:
        return f"{self.time_s:9.3f} s  {self.message}"


class Events(Driven):
    """The events that the VRM has retained, oldest first."""

    def _read(self, *, last: int = 0, after: int = 0) -> Records[Event]:
        rows = self._driver.read(lambda it: list_events(it, last=last, after=after))
        return Records(map(Event, rows))

    def __iter__(self) -> Iterator[Event]:
        return iter(self._read())

    def __len__(self) -> int:
        return len(self._read())

    @overload
    def __getitem__(self, place: int) -> Event: ...
    @overload
    def __getitem__(self, place: slice) -> Records[Event]: ...
    def __getitem__(self, place: int | slice) -> Event | Records[Event]:
        from_end = -place if isinstance(place, int) and -MOST_32 <= place < 0 else 0
        events = self._read(last=from_end)
        if isinstance(place, slice):
            return Records(events[place])
        return events[values.whole(place, "place", -len(events), len(events) - 1)]

    def last(self, count: int = 50) -> Records[Event]:
        """Return the last ``count`` events; 0 returns all."""
        return self._read(last=values.whole(count, "count", 0, MOST_32))

    def matching(self, pattern: str) -> Records[Event]:
        """Return the events whose kinds match a pattern such as ``host.*``."""
        values.text(pattern, "pattern")
        return Records(each for each in self if fnmatchcase(each.kind, pattern))

    def follow(self, duration: Duration) -> Iterator[Event]:
        """Yield new events as they happen. Iterating lets time pass, for up to ``duration``."""
        until_s = self._driver.now() + values.duration(duration, "duration")
        return self._follow(max((each.number for each in self.last(1)), default=0), until_s)

    def _follow(self, seen: int, until_s: float) -> Iterator[Event]:
        while True:
            left_s, events = until_s - self._driver.now(), Records[Event]()
            with suppress(Unreachable):  # a VRM that returns has them
                events = self._read(after=seen)
            yield from events
            if left_s <= 0:
                return
            seen = events[-1].number if events else seen
            self._driver.run(min(_POLL_S, max(until_s - self._driver.now(), 0.0)))

    def to_dicts(self) -> list[dict[str, Json]]:
        """Return all events as ``fusion events --json`` lists them."""
        return self._read().to_dicts()

    def __repr__(self) -> str:
        return f"<Events of {self._driver.name}>"


class WithEvents(Driven):
    """Part of ``Datacenter``."""

    @property
    def events(self) -> Events:
        """Its events."""
        return Events(self._driver)


COMMANDS: dict[str, str] = {"events": "Datacenter.events"}
