"""Receiver of the VM states by which the supervisor starts, pauses and kills real programs.

The *supervisor* is the process beside the emulator that runs real programs inside emulated VMs. It
has a ``Guest`` for each VM with a program. A *fact* is the state of one VM on one host, such as
booting or paused. A *source* is an emulator process with one or more hosts, and its *feed* is the
connection over which it sends their facts.

A source that is killed or stopped can't report that, so its process is also polled.

``due_wall_s`` is the instant, on the monotonic clock, at which a change happened in the emulator.
The programs get the change a little later.
"""

from __future__ import annotations

import asyncio
import time
from dataclasses import dataclass
from itertools import count
from pathlib import Path
from typing import Any

from cluster.programs.guest import Guest
from cluster.programs.messages import FromHost, GuestEvent, ToHost
from cluster.programs.server import Request
from cluster.programs.supervisor import Supervisor
from cluster.runtime.hooks import Event
from fusion.programs.facts import GuestFact, GuestState

#: Time between two polls of a source's process.
WATCH_S = 0.005

#: A pause of a guest's programs may be too short by this much.
_PAUSE_TOLERANCE_S = 0.01

#: Process states; see proc(5). A process counts as dead before its socket closes, which happens
#: only after its memory is freed.
_DEAD_STATES = ("Z", "X")
_STOPPED_STATES = ("T", "t")


@dataclass(slots=True)
class _WatchedProcess:
    """Process of a source in a live datacenter."""

    pid: int
    feed: Request
    was_stopped: bool = False  # at the last poll


class Sources:
    """Part of the supervisor that passes facts on to the guests, and messages back to the hosts."""

    def __init__(self, supervisor: Supervisor) -> None:
        self._supervisor = supervisor
        #: Called with the source and each of its messages, before that affects any guest.
        self.received = Event[[str, FromHost]]()
        self._source_numbers = count(1)
        self._feed_by_host: dict[str, Request] = {}
        self._process_by_source: dict[str, _WatchedProcess] = {}
        #: Delay with which the present pause of each guest's programs began.
        self._pause_delay_s: dict[Guest, float] = {}
        self._watch_task: asyncio.Task[None] | None = None
        supervisor.reported.follow(self._send_event)

    # Messages to hosts

    def send(self, guest: Guest, message: ToHost) -> None:
        """Send a message to the host of ``guest``, if it has one."""
        if (feed := self._feed_by_host.get(guest.status.host)) is not None:
            feed.send(message)

    def _send_event(self, guest: Guest, kind: str, predicate: str, severe: bool) -> None:
        """Have the guest's host send the VRM an event. ``predicate`` is its text, less the VM."""
        host, number = guest.status.host, guest.number
        event = GuestEvent(host=host, number=number, kind=kind, predicate=predicate, severe=severe)
        self.send(guest, {"event": event})

    # Messages from hosts

    async def read_feed(self, feed: Request) -> None:
        """Handle the messages of a new source until its feed closes."""
        source = f"source-{next(self._source_numbers)}"
        if feed.arguments.get("watch") and not feed.ended.is_set():
            self._process_by_source[source] = _WatchedProcess(feed.pid, feed)
            self._watch_task = self._watch_task or self._supervisor.spawn(self._watch_processes())
        try:
            while (message := await feed.receive()) is not None:
                confirms_disk_write = "written" in message
                if confirms_disk_write:  # these are frequent, and change no guest
                    self.received(source, message)
                else:
                    self._record_message(source, message, feed)
                    self._update_programs(message["due_wall_s"])
        finally:
            self._lose_source(source)

    def _record_message(self, source: str, message: FromHost, feed: Request) -> None:
        """Add the content of a message to the guests' facts, without touching their programs."""
        self.received(source, message)
        has_address_changed = False
        for fields in message.get("facts", ()):
            values: dict[str, Any] = fields | {"state": GuestState(fields["state"])}
            fact = GuestFact(**values)
            self._feed_by_host[fact.host] = feed
            has_address_changed |= self._record_fact(source, fact)
        if has_address_changed:
            self._supervisor.publish_addresses()
        for guest in self._supervisor.guests.values():
            for host, vm_number in message.get("gone", ()):
                if vm_number == guest.number:
                    guest.facts.lose(source, f"host {host} no longer has it", host)
            if message.get("hangs"):
                guest.facts.hang(source)

    def _record_fact(self, source: str, fact: GuestFact) -> bool:
        """Record a fact, and return whether it has changed the VM's network address."""
        guest = self._supervisor.guest_of(fact.number, fact.vm)
        if guest is not None:
            guest.facts.add(source, fact)
            # Two hosts can have a copy of the VM. The one with the highest epoch counts.
            is_from_stale_copy = fact.epoch != guest.facts.status.epoch
            if is_from_stale_copy:
                return False
        return self._supervisor.note_address(fact.number, fact.vm, fact.address)

    def _lose_source(self, source: str) -> None:
        self._process_by_source.pop(source, None)
        for guest in self._supervisor.guests.values():
            guest.facts.lose(source, "its host died")
        self._update_programs(time.monotonic())

    # Programs

    def _update_programs(self, due_wall_s: float) -> None:
        """Start, pause, resume or kill the programs of each guest whose status has changed."""
        for guest in [*self._supervisor.guests.values()]:
            if (status := guest.facts.status) == guest.status:
                continue
            self._keep_pause_length(guest, status.state, delay_s=time.monotonic() - due_wall_s)
            before = guest.machine, guest.is_paused
            guest.apply_facts()
            if (guest.machine, guest.is_paused) != before:
                self._supervisor.note_delay(guest, due_wall_s)

    def _keep_pause_length(self, guest: Guest, new_state: GuestState, delay_s: float) -> None:
        """Make programs pause for as long as their VM, although each change reaches them late.

        On a busy machine, a pause may begin with a longer delay than it ends with. It is then
        prolonged by the difference.
        """
        if new_state is GuestState.PAUSED:
            if guest.executes:
                self._pause_delay_s[guest] = delay_s
            return
        too_short_by_s = self._pause_delay_s.pop(guest, 0.0) - delay_s
        is_resuming = guest.is_paused and new_state.executes
        if is_resuming and too_short_by_s > _PAUSE_TOLERANCE_S:
            guest.prolong_pause(too_short_by_s)

    # Processes of sources

    async def _watch_processes(self) -> None:
        """Poll the processes that have guests with programs, until cancelled."""
        guests = self._supervisor.guests.values()
        while True:
            last_poll_wall_s = time.monotonic()
            await asyncio.sleep(WATCH_S)
            for source in self._process_by_source.keys() & {guest.facts.source for guest in guests}:
                self._poll_process(source, last_poll_wall_s)

    def _poll_process(self, source: str, last_poll_wall_s: float) -> None:
        process = self._process_by_source[source]
        state = _state_of(process.pid)
        is_stopped = state in _STOPPED_STATES
        if state in _DEAD_STATES:
            self._lose_source(source)
        elif is_stopped:
            # Any fact ends a hang, even one that was sent before the stop and arrives after it.
            # So the hang is recorded again at each poll.
            self._record_message(source, {"hangs": True}, process.feed)
            self._update_programs(last_poll_wall_s)
        elif process.was_stopped:
            # Its hosts may have lost the right to run their VMs meanwhile (their storage leases).
            # So the programs stay paused until it has sent all its facts again.
            process.feed.send(ToHost(repeat=True))
        process.was_stopped = is_stopped


def _state_of(pid: int) -> str:
    """Return the letter for the state of a process; see proc(5)."""
    try:
        return chr(Path(f"/proc/{pid}/stat").read_bytes().rpartition(b") ")[2][0])
    except OSError, IndexError:
        return "X"
