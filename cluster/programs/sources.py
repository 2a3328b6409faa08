"""Sources of facts: the processes of hosts, as the supervisor follows them."""

from __future__ import annotations

import asyncio
import time
from dataclasses import dataclass
from itertools import count
from pathlib import Path

from cluster.programs.guest import Guest
from cluster.programs.messages import FromHost, GuestEvent, ToHost
from cluster.programs.server import Request
from cluster.programs.supervisor import Supervisor
from cluster.runtime.hooks import Event
from fusion.programs.facts import GuestFact, GuestState

#: Time between two checks of the process of a host. Nothing announces that it was stopped.
WATCH_S = 0.005

#: A pause may be too short by this much.
_EXACT_S = 0.01


@dataclass(slots=True)
class _Watched:
    """Process of hosts of the live world."""

    pid: int
    feed: Request
    is_stopped: bool = False


class Sources:
    """Part that passes the facts of each feed to the guests."""

    def __init__(self, supervisor: Supervisor) -> None:
        self._supervisor = supervisor
        #: Called with each message and its source, before guests follow it.
        self.received = Event[[str, FromHost]]()
        self._numbers = count(1)
        self._feeds: dict[str, Request] = {}  # the last one of each host
        self._watched: dict[str, _Watched] = {}  # by source
        self._late_s: dict[Guest, float] = {}  # delays with which present pauses began
        self._watching: asyncio.Task[None] | None = None
        supervisor.reported.follow(self._report)

    def _report(self, guest: Guest, kind: str, text: str, severe: bool) -> None:
        """Have the host of ``guest`` send an event to the VRM."""
        host = guest.status.host
        event = GuestEvent(host=host, number=guest.number, kind=kind, predicate=text, severe=severe)
        self.send(guest, {"event": event})

    def send(self, guest: Guest, message: ToHost) -> None:
        """Send a message to the host of ``guest``, if it has one."""
        if (feed := self._feeds.get(guest.status.host)) is not None:
            feed.send(message)

    async def follow(self, feed: Request) -> None:
        """Take the messages of a ``FactFeed`` until its process ends."""
        source = f"source-{next(self._numbers)}"
        if feed.arguments.get("watch") and not feed.ended.is_set():
            self._watched[source] = _Watched(feed.pid, feed)
            self._watching = self._watching or self._supervisor.spawn(self._watch())
        try:
            while (message := await feed.receive()) is not None:
                if "written" in message:  # these are frequent, and change no guest
                    self.received(source, message)
                else:
                    self._take(source, message, feed)
                    self._follow_facts(message["due_wall_s"])
        finally:
            self._lose(source)

    def _take(self, source: str, message: FromHost, feed: Request) -> None:
        supervisor = self._supervisor
        self.received(source, message)
        moved = False
        for fields in message.get("facts", ()):
            fact = GuestFact(**fields | {"state": GuestState(fields["state"])})
            self._feeds[fact.host] = feed
            guest = supervisor.guest_of(fact.number, fact.vm)
            if guest is not None:
                guest.facts.add(source, fact)
            if guest is None or guest.facts.status.epoch == fact.epoch:
                moved |= supervisor.note_address(fact.number, fact.vm, fact.address)
        if moved:
            supervisor.publish_addresses()
        for guest in supervisor.guests.values():
            for host, number in message.get("gone", ()):
                if number == guest.number:
                    guest.facts.lose(source, f"host {host} no longer has it", host)
            if message.get("hangs"):
                guest.facts.hang(source)

    def _lose(self, source: str) -> None:
        self._watched.pop(source, None)
        for guest in self._supervisor.guests.values():
            guest.facts.lose(source, "its host died")
        self._follow_facts(time.monotonic())

    def _follow_facts(self, due_wall_s: float) -> None:
        for guest in [*self._supervisor.guests.values()]:
            if (status := guest.facts.status) == guest.status:
                continue
            delay_s = time.monotonic() - due_wall_s
            if status.state is not GuestState.PAUSED:
                # On a busy machine, a pause that began late keeps its length.
                rest_s = self._late_s.pop(guest, 0.0) - delay_s
                if rest_s > _EXACT_S and guest.is_paused and status.state.executes:
                    guest.prolong_pause(rest_s)
            elif guest.executes:
                self._late_s[guest] = delay_s
            before = guest.machine, guest.is_paused
            guest.follow()
            if (guest.machine, guest.is_paused) != before:
                self._supervisor.note_delay(guest, due_wall_s)

    async def _watch(self) -> None:
        """Check the processes that have guests with programs."""
        guests = self._supervisor.guests.values()
        while True:
            checked_s = time.monotonic()
            await asyncio.sleep(WATCH_S)
            for source in self._watched.keys() & {guest.facts.source for guest in guests}:
                watched = self._watched[source]
                state = _state_of(watched.pid)
                if state in "ZX":  # its socket closes only after its memory is freed
                    self._lose(source)
                elif state in "Tt":  # at each poll: a fact may have been under way
                    self._take(source, {"hangs": True}, watched.feed)
                    self._follow_facts(checked_s)
                elif watched.is_stopped:  # its leases may have ended, so its last facts are void
                    watched.feed.send(ToHost(repeat=True))
                watched.is_stopped = state in "Tt"


def _state_of(pid: int) -> str:
    """Return the letter for the state of a process; see proc(5)."""
    try:
        return chr(Path(f"/proc/{pid}/stat").read_bytes().rpartition(b") ")[2][0])
    except (OSError, IndexError):
        return "X"
