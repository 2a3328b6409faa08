"""The book of faults of a datacenter on several machines, which only its supervisor writes."""

from __future__ import annotations

import json
from collections.abc import Awaitable, Callable, Iterable, Set
from pathlib import Path
from typing import Any

from cluster.live.chaos.shared_book import ANSWER_S
from cluster.live.launch.detached.messages import Orders, Report
from cluster.live.launch.detached.presence import Presence
from cluster.live.network.run_token import check_call
from cluster.live.run.fault_registry import (
    FaultRegistry,
    Mark,
    WrittenFault,
    entities_of,
    written_of,
)
from cluster.live.run.healed_faults import HealedFaults
from cluster.live.run.machines import Machines, ProcessFacts, ProcessState, space_of
from cluster.live.run.run_state import RecordedProcess
from cluster.live.run.site_record import site_record, update_site_record
from cluster.live.timing.clock import LiveClock
from cluster.rpc.errors import unary_with_context
from cluster.rpc.v1 import machines_pb2 as pb
from cluster.rpc.v1.machines_pb2_grpc import FaultBookServicer
from cluster.runtime.log import Logger
from fusion.errors import FusionError, InvalidInput, Refused

log = Logger(__name__)

#: Folder of the book, separate from the relay's copy on the same machine.
_FOLDER = "book"


class FaultBook:
    """Faults and marks of all machines, the last report of each, and the line to another site.

    ``started`` returns the processes whose start the supervisor has seen, and not yet their end.
    """

    def __init__(
        self, run: Path, presence: Presence, started: Callable[[], Iterable[RecordedProcess]]
    ) -> None:
        self._folder = run / _FOLDER
        self._folder.mkdir(exist_ok=True)
        self._records = FaultRegistry(self._folder)
        self._healed = HealedFaults(self._folder)
        self._site = site_record(self._folder)
        self._presence = presence
        self._started = started
        #: Latest report of each machine, by its address.
        self._reports: dict[str, Report] = {}
        #: Processes that relays have to kill. Each stays in the orders until it is reported dead.
        self._to_kill: set[RecordedProcess] = set()
        #: Marks of all faults; see ``Mark``.
        self._marks: frozenset[str] = frozenset()
        self._read()

    @property
    def is_used(self) -> bool:
        """Whether there are faults, or processes to kill."""
        return bool(self._faults or self._to_kill)

    def write(self, unnamed: WrittenFault) -> str:
        """Record a fault, and return its name, which no other one gets."""
        name = self._records.add(unnamed).name
        self._read()
        return name

    def add_marks(self, marks: Set[str]) -> None:
        """Add marks, and remove the faults that they show as healed."""
        if marks <= self._marks:
            return
        self._records.add_marks(marks)
        healed = entities_of(self._records.marks(), Mark.HEALED)
        for written in (each for each in self._faults if each.name in healed):
            if until_s := [float(each) for each in healed[written.name] if each]:
                affected = self._records.affected(written.name)
                try:
                    self._healed.keep(written.name, written.fault, min(until_s), affected)
                except OSError as error:  # a full disk must not keep a fault active
                    log.error(
                        "a fault will be missing from replays",
                        fault=written.name,
                        reason=str(error),
                    )
            self._records.remove(written.name)
        self._marks = self._records.marks()
        if healed:
            self._read()

    def take(self, machine: str, report: Report) -> bool:
        """Take note of the report of a relay; return whether it has news."""
        before, self._reports[machine] = self._reports.get(machine), report
        self.add_marks(report.marks)
        if report.site_changes:
            update_site_record(self._folder, **report.site_changes)
            self._site = site_record(self._folder)
        self._to_kill = self._to_kill and self._to_kill & self._living()
        return report != before

    def end_orphaned_faults(self) -> None:
        """End the faults whose owners are on no machine that answers."""
        if not (self._is_complete() and self._presence.is_reliable):
            return
        heard = {self._reports[machine].space for machine in self._presence.answering}
        left = (it for it in self._faults if it.owner and space_of(it.owner) not in heard)
        self._marks |= {self._records.mark(each.name, Mark.OWNER_ENDED) for each in left}

    def order_kill(self, name: str) -> set[RecordedProcess]:
        """Have the relays kill the present processes called ``name``, and return these."""
        to_kill = {process for process in self._living() if process.what == name}
        self._to_kill |= to_kill
        return to_kill

    def is_any_reported_alive(self, processes: Set[RecordedProcess]) -> bool:
        """Return whether one of ``processes`` lives on a machine that answers."""
        heard = (self._reports.get(machine) for machine in self._presence.answering)
        spaces = {report.space for report in heard if report is not None}
        return any(space_of(process) in spaces for process in processes & self._living())

    def orders(self, supervisor: str, has_healed: Set[str]) -> Orders:
        """Return the orders for a relay that has the healed faults with these names."""
        presence, machines = self._presence, None
        if self._is_complete():
            reports = [self._reports[machine] for machine in presence.answering]
            machines = Machines(
                supervisor,
                presence.answering,
                presence.silent,
                presence.lost,
                presence.silences,
                self._processes(),
                {owner: name for each in reports for owner, name in each.experiments.items()},
            )
        healed = {name: self._healed.text_of(name) for name in self._healed_names - has_healed}
        to_kill = frozenset(self._to_kill)
        return Orders(self._faults, self._marks, machines, to_kill, healed, self._site)

    def _read(self) -> None:
        """Load the records into memory, so that the regular orders need not read them."""
        self._faults, self._marks = self._records.faults(), self._records.marks()
        self._healed_names = frozenset(self._healed.names())

    def _is_complete(self) -> bool:
        """Return whether all machines that answer have reported; else processes would seem dead."""
        return self._reports.keys() >= set(self._presence.answering)

    def _processes(self) -> dict[RecordedProcess, ProcessFacts]:
        found: dict[RecordedProcess, ProcessFacts] = {}
        lost_spaces = set()
        for machine, report in self._reports.items():
            if machine in self._presence.lost:
                lost_spaces.add(report.space)
            else:
                found |= report.processes
        for process in self._started():  # its relay may not have reported it yet
            is_lost = space_of(process) in lost_spaces
            state = ProcessState.DEAD if is_lost else ProcessState.RUNNING
            found.setdefault(process, ProcessFacts(state))
        return found

    def _living(self) -> set[RecordedProcess]:
        found = self._processes().items()
        return {process for process, facts in found if facts.state is not ProcessState.DEAD}


class FaultBookService(FaultBookServicer):
    """Changes ``book`` for callers with ``token``; ``spread`` returns when the relays have it."""

    def __init__(
        self, book: FaultBook, token: str, clock: LiveClock, spread: Callable[[], Awaitable[None]]
    ) -> None:
        self._book = book
        self._token = token
        self._clock = clock
        self._spread = spread

    @unary_with_context
    async def WriteFault(self, request: pb.WriteFaultRequest, context: Any) -> pb.WriteFaultReply:
        check_call(context, self._token)
        try:
            unnamed = written_of("", json.loads(request.record))
        except (ValueError, TypeError, KeyError, AssertionError) as error:
            raise InvalidInput(f"not a valid fault record ({error!r})") from error
        # A supervisor that has hung finds requests whose commands have given up.
        if self._clock.now() - unnamed.fault.at_s > ANSWER_S / 2 * self._clock.speed:
            raise Refused("the supervisor received the fault too late; try again")
        try:
            name = self._book.write(unnamed)
        except OSError as error:
            raise FusionError(f"the supervisor cannot record the fault: {error}") from error
        await self._spread()
        return pb.WriteFaultReply(name=name)

    @unary_with_context
    async def MarkFaults(self, request: pb.MarkFaultsRequest, context: Any) -> pb.MarkFaultsReply:
        check_call(context, self._token)
        try:
            self._book.add_marks(set(request.marks))
        except OSError as error:
            raise FusionError(f"the supervisor cannot record the change: {error}") from error
        await self._spread()
        # The first round has collected the reports of the relays. This one passes them to all.
        await self._spread()
        return pb.MarkFaultsReply()
