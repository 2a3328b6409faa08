"""Sources of facts: the processes of hosts, as the supervisor follows them."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from typing import Any

from cluster.programs.guest import Guest
from cluster.programs.server import Request
from cluster.programs.supervisor import Supervisor
from cluster.runtime.hooks import Event
from fusion.programs.facts import GuestFact, GuestState

#: Time between two looks at the process of a host. Nothing announces that it was stopped.
WATCH_S = 0.005


class Sources:
    """Part that passes the facts of each feed to the guests."""

    def __init__(self, supervisor: Supervisor) -> None:
        self._supervisor = supervisor
        #: Called with each message and its source, before guests follow it.
        self.received = Event[[str, dict[str, Any]]]()
        self._numbers = count(1)
        self._feeds: dict[str, Request] = {}  # the last one of each host
        supervisor.reported.follow(self._report)

    def _report(self, guest: Guest, kind: str, text: str, severe: bool) -> None:
        """Have the host of ``guest`` send an event to the VRM."""
        host = guest.status.host
        if (feed := self._feeds.get(host)) is not None:
            event = {"host": host, "number": guest.number, "kind": kind, "predicate": text}
            feed.send({"event": event | {"severe": severe}})

    async def follow(self, feed: Request) -> None:
        """Take the messages of a ``FactFeed`` until its process ends."""
        source = f"source-{next(self._numbers)}"
        pid = feed.arguments.get("pid")
        watching = self._supervisor.spawn(self._watch(pid, source, feed)) if pid else None
        try:
            while (message := await feed.receive()) is not None:
                with self._changing(message["at_s"]):
                    self._take(source, message, feed)
        finally:
            if watching is not None:
                watching.cancel()
            self._lose(source)

    def _take(self, source: str, message: dict[str, Any], feed: Request) -> None:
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
        with self._changing(None):
            for guest in self._supervisor.guests.values():
                guest.facts.lose(source, "its host has died")

    @contextmanager
    def _changing(self, at_s: float | None) -> Iterator[None]:
        """Let the guests follow the facts of the block, which date from ``at_s``."""
        yield
        for guest in [*self._supervisor.guests.values()]:
            if guest.facts.status != guest.status:
                state = guest.status.state
                guest.follow()
                if at_s is not None and state is not guest.status.state:
                    self._supervisor.note_delay(guest, at_s)

    async def _watch(self, pid: int, source: str, feed: Request) -> None:
        was_stopped = False
        while (state := _state_of(pid)) not in "ZX":
            is_stopped = state in "Tt"
            if is_stopped:  # again and again: a fact may have been under way
                with self._changing(None):
                    self._take(source, {"hangs": True}, feed)
            elif was_stopped:  # its leases may have ended, so its last facts are void
                feed.send({"repeat": True})
            was_stopped = is_stopped
            await asyncio.sleep(WATCH_S)
        self._lose(source)


def _state_of(pid: int) -> str:
    """Return the letter for the state of a process; see proc(5)."""
    try:
        return chr(Path(f"/proc/{pid}/stat").read_bytes().rpartition(b") ")[2][0])
    except (OSError, IndexError):
        return "X"
