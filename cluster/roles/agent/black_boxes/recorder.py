"""Recorder of the hosts of a process.

It sets no timer, and at a tick it only keeps two columns of loads: a journal is encoded
when a renewal or a file needs it.
"""

from __future__ import annotations

import operator
import traceback
from collections import deque
from collections.abc import Iterable, Sequence

import numpy as np

from cluster.roles.agent.black_boxes.host_entries import (
    Encoded,
    HostEntries,
    changed_hosts,
    describe,
)
from cluster.roles.agent.black_boxes.pauses import Pauses
from cluster.roles.agent.black_boxes.trail import Trail
from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.rpc.errors import describe_exception
from cluster.rpc.v1.registry_pb2 import Notice
from cluster.rpc.v1.storage_pb2 import RenewReply, RenewRequest
from cluster.runtime.black_box_files import BlackBoxFiles
from cluster.runtime.clock import Clock
from cluster.telemetry.black_boxes.journal import (
    FILE_S,
    NEVER,
    RENEWAL_S,
    Journal,
    Source,
    copies_in,
    delayed,
)
from fusion.fleet.view import FleetView

#: Limits of the time between two rows, which otherwise is a tick.
SHORTEST_STEP_S, LONGEST_STEP_S = 0.1, 1.0

#: Number of events that are kept, and the length of a message and of a traceback.
EVENTS, MESSAGE_LENGTH, TRACEBACK_LENGTH = 4096, 1000, 8000

#: A larger journal stays out of a renewal, which must never be too large for its array.
MOST_RENEWAL_BYTES = 2 << 20

#: Older entries of this size are sent only until the array has them.
LEAST_BASE_BYTES = 2048

_FIGURE = np.dtype("<f4")


class Recorder:
    """Records loads, VMs, answers and events of all hosts of ``host_group``."""

    def __init__(
        self,
        *,
        host_group: HostGroup,
        copies: VmCopies,
        arrays: Sequence[str],
        tick_s: float,
        files: BlackBoxFiles,
        clock: Clock,
    ) -> None:
        self._host_group = host_group
        self._copies = copies
        self._arrays = arrays
        self._files = files
        self._clock, self._now = clock, clock.now
        self._step_s = step_s = min(max(tick_s, SHORTEST_STEP_S), LONGEST_STEP_S)
        self._constant = Journal(step_s=step_s, arrays=arrays).SerializeToString()
        self._view = view = host_group.view  # as of the last entries
        self._row_of = {host: row for row, host in enumerate(view.hosts.names)}
        self._loads: Trail[tuple[bytes, bytes]] = Trail(step_s)  # demand and use, by calendar
        self._loaded: FleetView | None = None  # view of the last loads
        self._vrm: Trail[None] = Trail(step_s)
        self._peers: Trail[str] = Trail(step_s)
        self._answers: dict[str, Trail[float]] = {array: Trail(step_s) for array in arrays}
        # By array and row: the last answers to hosts that the newest one left out.
        self._left_out: dict[str, dict[int, float]] = {array: {} for array in arrays}
        self._bases = dict.fromkeys(arrays, 0)  # older entries that each array has
        self._entries = {span_s: HostEntries(len(self._row_of)) for span_s in (FILE_S, RENEWAL_S)}
        self._entered_s = dict.fromkeys(self._row_of.values(), NEVER)
        self._last_entered_s = NEVER
        self._powered: dict[int, tuple[int, float]] = {}  # incarnation and its start, by row
        self._events: deque[tuple[float, bytes]] = deque(maxlen=EVENTS)
        self._pauses = Pauses()
        self._enter(self._row_of.values(), clock.now())

    # Recording

    def note_views(self, before: FleetView, view: FleetView) -> float:
        """Note a new view; return the end of its step, until which other loads do not matter."""
        self._add_loads(before)
        (now_s, hosts, vms), entered = view, self._view
        if (
            vms.state is not entered.vms.state
            or hosts.cpu_capacity_mhz is not entered.hosts.cpu_capacity_mhz
            or hosts.memory_bytes is not entered.hosts.memory_bytes
        ):
            self._view = view
            self._enter(changed_hosts(entered, view), self._now())
        return now_s + -now_s % self._step_s

    def _add_loads(self, view: FleetView) -> None:
        if view is not self._loaded:
            self._loaded, hosts = view, view.hosts
            demand = hosts.cpu_demand_mhz.astype(_FIGURE).tobytes()
            used = hosts.cpu_used_mhz.astype(_FIGURE).tobytes()
            # One object for both is compared at once, in each journal that has it.
            self._loads.add(view.now_s, (used if demand == used else demand, used))

    def note_vrm_answer(self, at_s: float) -> None:
        self._vrm.add(at_s, None)

    def note_peer_answer(self, peer: str) -> None:
        self._peers.add(self._now(), peer)

    def note_renewed(self, array: str, reply: RenewReply, sent_s: float) -> None:
        """Note an answer that has been applied. Hosts to which it does not apply get an entry."""
        now_s, answers = self._now(), self._answers[array]
        until_s, self._bases[array] = sent_s + reply.lease_s, reply.black_box_base
        unusual: list[int] = []
        if self._left_out[array] or len(reply.host) != len(self._powered):
            unusual += self._leave_out(array, reply.host)
        if self._last_entered_s >= sent_s:  # the renewal may not have had their VMs
            unusual += [row for row, at_s in self._entered_s.items() if at_s >= sent_s]
        if reply.barred:
            vms = self._view.vms
            unusual += vms.host_row[np.isin(vms.number, reply.barred)].tolist()
        if answers.values and until_s < answers.values[-1]:  # it is late
            until_s = answers.values[-1]
            unusual += self._powered
        answers.add(now_s, until_s)
        if unusual or self._copies.revised:
            self._enter(unusual, now_s)

    def _leave_out(self, array: str, answered: Sequence[str]) -> Iterable[int]:
        """Return the hosts with power that an answer leaves out, and remember their last one."""
        at_s, before = self._answers[array].at_s, self._left_out[array]
        rows = sorted(self._powered.keys() - {self._row_of.get(host) for host in answered})
        self._left_out[array] = {row: before.get(row, at_s[-1] if at_s else NEVER) for row in rows}
        return rows

    def note_notice(self, notice: Notice) -> None:
        self._add_event(notice.host, notice.kind, notice.message)
        self._files.write()

    def note_error(self, reason: str, error: BaseException, host: str = "") -> None:
        """Record an error of ``host`` (empty: of all) that the process survives."""
        self._add_error("error", reason, error, host)

    def note_end(self, error: BaseException) -> None:
        """Record the traceback of an error that ends the process."""
        self._add_error("host.crashed", describe_exception(error), error, "")

    def note_pause(self, from_s: float, until_s: float) -> None:
        self._pauses.add(from_s, until_s)

    def skip(self, by_s: float) -> None:
        """Move all history into the past, since the host's clock stands still in a skip."""
        now_s = self._now()
        self._enter((), now_s)
        self._vrm.age(by_s, now_s, lambda nothing, _: nothing)
        self._peers.age(by_s, now_s, lambda peer, _: peer)
        for array, answers in self._answers.items():
            answers.age(by_s, now_s, operator.sub)
            left_out = self._left_out[array]
            left_out |= {row: at_s - by_s for row, at_s in left_out.items() if at_s != NEVER}
        for entries in self._entries.values():
            entries.age(by_s)
        self._pauses.age(by_s)
        self._powered = {row: (it[0], it[1] - by_s) for row, it in self._powered.items()}
        from_s, _ = self._pauses.window(now_s, FILE_S)
        events = ((at_s - by_s, event) for at_s, event in self._events if at_s - by_s >= from_s)
        self._events = deque(((at_s, delayed(it, -by_s)) for at_s, it in events), EVENTS)

    def _add_error(self, kind: str, message: str, error: BaseException, host: str) -> None:
        lines = "".join(traceback.format_exception(error))
        if len(lines) > TRACEBACK_LENGTH:  # causes are at its beginning, the last calls at its end
            lines = f"{lines[: TRACEBACK_LENGTH // 2]}\n...\n{lines[-TRACEBACK_LENGTH // 2 :]}"
        self._add_event(host, kind, message, lines)
        self._files.write(at_once=True)

    def _add_event(self, host: str, kind: str, message: str, lines: str = "") -> None:
        now_s, part = self._now(), Journal()
        message, lines = _encodable(message[:MESSAGE_LENGTH]), _encodable(lines)
        part.events.add(at_s=now_s, host=host, kind=kind, message=message, traceback=lines)
        self._events.append((now_s, part.SerializeToString()))

    def _enter(self, rows: Iterable[int], now_s: float) -> None:
        """Add an entry for each host in ``rows``, and for those with revised copies."""
        revised = self._copies.revised
        instants = {self._row_of[host]: at_s for host, at_s in revised.items()}
        revised.clear()
        instants.update(dict.fromkeys(rows, now_s))
        if not instants:
            return
        before = {row: self._powered.get(row, (0, now_s))[0] for row in instants}
        entries = [(at_s, row, self._entry(row, at_s)) for row, at_s in instants.items()]
        self._entered_s.update(instants)
        self._last_entered_s = now_s
        self._files.find_pause()
        for span_s, kept in self._entries.items():
            kept.add(entries, self._pauses.window(now_s, span_s)[0])
        for row, incarnation in before.items():
            if incarnation and incarnation != self._powered.get(row, (0, now_s))[0]:
                self._keep_ended(self._view.hosts.names[row], incarnation, now_s)

    def _entry(self, row: int, at_s: float) -> bytes:
        part = Journal()
        entry = part.hosts.add(at_s=at_s)
        describe(entry, self._view, row, self._copies, self._arrays)
        incarnation = self._host_group.incarnation(entry.name)
        if not incarnation:
            self._powered.pop(row, None)
        else:
            if self._powered.get(row, (0, at_s))[0] != incarnation:
                self._powered[row] = incarnation, at_s
            entry.incarnation, entry.since_s = self._powered[row]
        for array, answers in self._answers.items():
            last_s = answers.at_s[-1] if answers.at_s else NEVER
            entry.answered_s.append(self._left_out[array].get(row, last_s))
        return part.SerializeToString()

    def _keep_ended(self, host: str, incarnation: int, now_s: float) -> None:
        """Give an incarnation a file of its own: that of the process goes on without it."""
        for copy in copies_in(self.journal(now_s), (host,), Source.FILE):
            if copy.incarnation == incarnation:
                self._files.keep(host, incarnation, copy.journal.SerializeToString())

    # Journals

    def add_to_renewal(self, request: RenewRequest, array: str) -> None:
        """Replace the black box in a renewal."""
        journal, (older, base, recent) = self._parts(self._now(), RENEWAL_S)
        if len(journal) + len(older) + len(recent) > MOST_RENEWAL_BYTES:
            journal = older = recent = b""
        if len(older) < LEAST_BASE_BYTES:
            recent, older, base = older + recent, b"", 0
        request.black_box, request.black_box_base = journal + recent, base
        request.black_box_older = b"" if base == self._bases[array] else older
        # Otherwise readers would prefer these 10 s to the minute of an older file.
        self._files.write(at_once=True)

    def journal(self, until_s: float) -> bytes:
        """Return the encoded journal of the last minute for which the process ran."""
        journal, (older, _, recent) = self._parts(until_s, FILE_S)
        return b"".join((journal, older, recent))

    def _parts(self, until_s: float, span_s: float) -> tuple[bytes, Encoded]:
        """Return a journal without the entries of hosts, and these."""
        if self._copies.revised:
            self._enter((), until_s)
        self._files.find_pause()
        from_s, pauses = self._pauses.window(until_s, span_s)
        self._add_loads(self._host_group.view)
        skipped_s = self._clock.skipped_s
        load_s, loads = self._loads.since(from_s + skipped_s)
        demands, uses = zip(*loads, strict=True)
        journal = Journal(
            until_s=until_s,
            from_s=from_s,
            load_s=[at_s - skipped_s for at_s in load_s] if skipped_s else load_s,
            used_mhz=b"".join(uses),
            vrm_answer_s=self._vrm.since(from_s)[0],
            skipped_s=skipped_s,
        )
        if demands != uses:
            journal.demand_mhz = b"".join(demands)
        for answers in self._answers.values():
            at_s, lease_until_s = answers.since(from_s)
            journal.answers.add(at_s=at_s, lease_until_s=lease_until_s)
        if self._peers.at_s:
            journal.peer_answer_s[:], journal.peer[:] = self._peers.since(from_s)
        for begin_s, end_s in pauses:
            journal.pauses.add(from_s=begin_s, until_s=end_s)
        encoded = journal.SerializeToString() + self._constant
        if self._events and self._events[-1][0] >= from_s:
            encoded += b"".join(event for at_s, event in self._events if at_s >= from_s)
        return encoded, self._entries[span_s].encoded(from_s)


def _encodable(text: str) -> str:
    """Escape what messages cannot carry, such as undecodable names of files."""
    return text.encode(errors="backslashreplace").decode()
