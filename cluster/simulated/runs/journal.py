"""Log lines of the roles of a run, each with its instant and party."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any

from cluster.runtime.hooks import Event
from cluster.runtime.log import diverted, drop
from cluster.simulated.time.party import PARTY
from cluster.simulated.world.world import SimulatedWorld

#: Number of the last entries that are kept.
KEPT = 20_000

#: Name for lines of no party: faults, operators, the network.
WORLD = "world"


@dataclass(frozen=True, slots=True)
class JournalEntry:
    """One event. ``facts`` are the names and figures that belong to it."""

    time_s: float
    party: str
    level: str
    what: str
    facts: dict[str, Any] = field(default_factory=dict)

    def concerns(self, entities: Collection[str]) -> bool:
        """Return whether the entry is about one of ``entities``, or was logged by one."""
        return self.party in entities or any(
            isinstance(fact, str) and fact in entities for fact in self.facts.values()
        )

    def __str__(self) -> str:
        facts = " ".join(f"{name}={_shown(fact)}" for name, fact in self.facts.items())
        level = "" if self.level == "info" else f"{self.level}: "
        text = f"{self.time_s:12.6f}  {self.party:<10}  {level}{self.what}"
        return f"{text}  [{facts}]" if facts else text


class Journal:
    """Log lines of every role, faults, and failed calls, in their order.

    The last ones are kept; ``added`` is called with each new one, and so are ``followers``.
    """

    def __init__(self, *followers: Callable[[JournalEntry], None]) -> None:
        self.added = Event[[JournalEntry]]()
        for follower in followers:
            self.added.follow(follower)
        self._entries: deque[JournalEntry] = deque(maxlen=KEPT)

    @contextmanager
    def of(self, world: SimulatedWorld) -> Iterator[None]:
        """Record the log lines of ``world`` within the block."""

        def take(level: str, what: str, facts: dict[str, Any]) -> None:
            if level != "debug":
                party = PARTY.get()
                name = party.name if party is not None else WORLD
                level = "error" if level == "exception" else level
                self._add(JournalEntry(world.loop.now_s, name, level, str(what), facts))

        def read(line: str) -> None:
            instant, _, what = line.partition(" ")
            if _is_failed_call(what):
                self._add(JournalEntry(float(instant), what.partition("<")[0], "info", what))

        world.trace.noted.follow(read)
        with diverted(take):
            try:
                yield
            finally:
                world.trace.noted.unfollow(read)

    def last(self, count: int, entities: Collection[str] = ()) -> list[JournalEntry]:
        """Return the last ``count`` entries; only those about ``entities`` if any are given."""
        found: list[JournalEntry] = []
        for entry in reversed(self._entries):
            if not entities or entry.concerns(entities):
                found.append(entry)
                if len(found) == count:
                    break
        return found[::-1]

    def _add(self, entry: JournalEntry) -> None:
        self._entries.append(entry)
        self.added(entry)


@contextmanager
def silence() -> Iterator[None]:
    """Suppress all log lines of roles within the block."""
    with diverted(drop):
        yield


def _is_failed_call(what: str) -> bool:
    """Return whether a line of the trace is a failed call.

    For example: ``cna-01<vrm /fusion.v1.Registry/Report UNAVAILABLE``.
    """
    ends, _, rest = what.partition(" ")
    return "<" in ends and len(rest.split()) == 2


def _shown(fact: object) -> str:
    text = f"{fact:g}" if isinstance(fact, float) else str(fact)
    return repr(text) if " " in text else text
