"""Proof that the schedules of fault-tolerant pairs need the rules of the protocol.

Each bug fails one of them.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, contextmanager, suppress
from contextvars import ContextVar
from typing import Any

import pytest

from cluster.roles.agent.fault_tolerance import standby as standby_module
from cluster.roles.agent.fault_tolerance.pairs import AgentPairs
from cluster.roles.agent.fault_tolerance.primary import Primary
from cluster.roles.agent.fault_tolerance.standby import Standby
from cluster.roles.agent.fault_tolerance.volumes import open_volumes
from cluster.roles.agent.migration.rounds import PrecopyRounds
from cluster.roles.agent.vms.guest_service import GuestService
from cluster.roles.agent.vms.ledgers.requests import LedgerRequests
from cluster.roles.agent.vms.ledgers.writer import LedgerWriter
from cluster.roles.agent.vms.output_gate import OutputGate
from cluster.roles.agent.vms.vm_copy import FreezeCause, VmCopy
from cluster.roles.agent.vms.volume_opening import WantedVm
from cluster.roles.storage.store import ArrayStore
from fusion.availability.fault_tolerance.primary import PrimaryStateMachine
from fusion.availability.fault_tolerance.standby import StandbyStateMachine
from fusion.errors import Refused
from fusion.hosts.memory.ram import ReceivedRam
from fusion.spec import indexed
from fusion.vms.guest.ledger import pack, unpack
from tests.cluster.roles.agent import test_fault_tolerance as schedules
from tests.simulated.bugs.replacing import replaced
from tests.support.availability.fault_tolerance_world import ALONE, PAIRED, Failure
from tests.support.storage.storage_world import LEASE_S

Bug = AbstractContextManager[None]


def heeds_a_barred_epoch() -> Bug:
    """A primary drops its copy when an array bars the epoch that it is about to give up."""
    return replaced(
        VmCopy,
        "changes_owner",
        lambda _: property(lambda copy: copy.causes & FreezeCause.HAND_OVER),
    )


def opens_a_reserved_epoch() -> Bug:
    """A standby opens the volumes before the home array has granted it the VM."""

    def make(true: Any) -> Any:
        async def request(standby: Standby) -> float:
            wanted = WantedVm(standby.vm, standby.epoch, standby.spec)
            with suppress(Refused):
                await open_volumes(standby._context, standby.host, 1, wanted)
            return float(await true(standby))

        return request

    return replaced(Standby, "_request", make)


def asks_without_an_array() -> Bug:
    """A standby requests a VM that it cannot run."""

    async def reaches_arrays(*_: Any) -> bool:
        return True

    return replaced(standby_module, "reaches_arrays", lambda _: reaches_arrays)


def shares_an_epoch() -> Bug:
    """Primary and standby request the VM at the same epoch."""

    def make(true: Any) -> Any:
        def begin(primary: Primary) -> Any:
            message = true(primary)
            message.epoch_there = ALONE
            return message

        return begin

    return replaced(Primary, "_begin", make)


def goes_on_at_the_same_epoch() -> Bug:
    """A primary leaves a silent standby behind without the home array, as if to replace it."""
    return replaced(PrimaryStateMachine, "change_to_alone", lambda _: lambda course: None)


def resumes_unasked() -> Bug:
    """A standby continues a VM whose primary is silent without the home array."""

    async def request(standby: Standby) -> float:
        return standby._clock.now() + LEASE_S

    return replaced(Standby, "_request", lambda _: request)


def resumes_without_an_array() -> Bug:
    """A standby resumes the guest before all arrays have its epoch."""

    async def open_volumes(*_: Any) -> dict[str, float]:
        return {}

    return replaced(standby_module, "open_volumes", lambda _: open_volumes)


def acknowledges_after_its_request() -> Bug:
    """A standby has requested the VM, and still acknowledges checkpoints that it will not use."""

    def make(true: Any) -> Any:
        def apply(standby: Standby, checkpoint: Any) -> bool:
            return standby._course.asked or bool(true(standby, checkpoint))

        return apply

    return replaced(Standby, "_apply", make)


@contextmanager
def acknowledges_part_of_a_checkpoint() -> Iterator[None]:
    """A standby acknowledges a checkpoint of which pages are missing."""
    sent: list[PrecopyRounds] = []

    def send(true: Any) -> Any:
        async def send_at_once(rounds: PrecopyRounds, stream: Any, due: Any) -> None:
            sent.append(rounds)
            if len(sent) == 1:  # the first checkpoint is complete
                await true(rounds, stream, due)

        return send_at_once

    def receive(true: Any) -> Any:
        return lambda course, number, whole: true(course, number, whole=True)

    with (
        replaced(PrecopyRounds, "send_at_once", send),
        replaced(StandbyStateMachine, "receive", receive),
    ):
        yield


def forgets_its_decision() -> Bug:
    """An array answers a request for the VM before it has stored the epoch."""

    def make(true: Any) -> Any:
        return lambda store, epochs: true(store, [one for one in epochs if one[1] <= PAIRED])

    return replaced(ArrayStore, "raise_epochs", make)


def _unheld(owner: Any, method: str) -> Bug:
    """Let everything pass that waits for the standby within ``method``."""
    within = ContextVar("within", default=False)

    def enter(true: Any) -> Any:
        async def call(*arguments: Any) -> Any:
            within.set(True)
            try:
                return await true(*arguments)
            finally:
                within.set(False)

        return call

    def pass_by(true: Any) -> Any:
        async def pass_output(gate: OutputGate, checkpoint: int) -> None:
            if not within.get():
                await true(gate, checkpoint)

        return pass_output

    class _Both:
        def __enter__(self) -> None:
            self._bugs = (
                replaced(owner, method, enter),
                replaced(OutputGate, "pass_output", pass_by),
            )
            for bug in self._bugs:
                bug.__enter__()

        def __exit__(self, *error: Any) -> None:
            for bug in self._bugs:
                bug.__exit__(*error)

    return _Both()


def answers_reads_at_once() -> Bug:
    return _unheld(GuestService, "ReadLedger")


def reads_what_was_acknowledged() -> Bug:
    """A primary answers reads at once while its standby has everything."""

    def make(true: Any) -> Any:
        async def read(service: GuestService, request: Any, context: Any) -> Any:
            gate = service._copies.newest(1).gate
            if gate is None or gate.awaited:
                return await true(service, request, context)
            with replaced(OutputGate, "pass_output", lambda _: _pass):
                return await true(service, request, context)

        return read

    async def _pass(gate: OutputGate, checkpoint: int) -> None:
        """Let the answer leave."""

    return replaced(GuestService, "ReadLedger", make)


def writes_at_once() -> Bug:
    return _unheld(LedgerWriter, "write")


def resumes_a_torn_checkpoint() -> Bug:
    """A standby writes pages of the next checkpoint into the last one."""
    return replaced(ReceivedRam, "copy", lambda _: lambda ram: ram)


def promises_before_writing() -> Bug:
    """A durable append is answered while its entry is in memory only."""

    async def append_durably(requests: LedgerRequests, memory: Any, entry: Any) -> None:
        requests.append(memory, entry)

    return replaced(LedgerRequests, "append_durably", lambda _: append_durably)


def forgets_earlier_writes() -> Bug:
    """A standby keeps the unfinished writes of the last checkpoint only."""

    def make(true: Any) -> Any:
        async def replay_writes(context: Any, wanted: WantedVm, ledgers: bytes) -> bytes:
            sizes = {index: volume.size_bytes for index, volume in indexed(wanted.spec.volumes)}
            found = unpack(ledgers, sizes)
            for ledger in found.values():
                ledger.written(ledger.next_blocks(len(ledger.pending) - 1))
            return bytes(await true(context, wanted, pack(found)))

        return replay_writes

    return replaced(standby_module, "replay_writes", make)


def keeps_a_vm_without_an_array() -> Bug:
    """A primary that misses an array does not request a takeover."""
    return replaced(Primary, "switch", lambda _: lambda primary, reason, **_: None)


def stops_without_its_standby() -> Bug:
    """An order stops the VM at its primary only."""

    async def leave(*_: Any) -> None:
        """Leave the standby in place."""

    return replaced(AgentPairs, "leave", lambda _: leave)


@pytest.mark.planted
@pytest.mark.parametrize(
    ("bug", "schedule"),
    [
        (
            heeds_a_barred_epoch,
            schedules.test_a_primary_keeps_the_vm_if_the_answer_of_its_array_is_late,
        ),
        (opens_a_reserved_epoch, schedules.test_a_standby_that_slept_drops_its_copy),
        (asks_without_an_array, schedules.test_a_standby_that_misses_an_array_does_not_take_over),
        (shares_an_epoch, schedules.test_one_host_has_the_vm_if_both_are_cut_off_from_each_other),
        (
            goes_on_at_the_same_epoch,
            schedules.test_a_standby_that_slept_drops_its_copy,
        ),
        (resumes_unasked, schedules.test_a_standby_that_slept_drops_its_copy),
        (
            resumes_without_an_array,
            schedules.test_a_takeover_waits_for_an_array_that_fails_meanwhile,
        ),
        (
            acknowledges_after_its_request,
            schedules.test_a_standby_that_has_requested_the_vm_acknowledges_nothing_more,
        ),
        (acknowledges_part_of_a_checkpoint, schedules.test_a_standby_resumes_a_whole_checkpoint),
        (forgets_its_decision, schedules.test_an_array_remembers_its_decision),
        (
            reads_what_was_acknowledged,
            schedules.test_a_primary_that_slept_answers_no_read_of_what_was_replaced,
        ),
        (answers_reads_at_once, schedules.test_clients_read_only_what_the_standby_has),
        (writes_at_once, schedules.test_a_volume_has_only_what_the_standby_has),
        (resumes_a_torn_checkpoint, schedules.test_a_standby_resumes_a_whole_checkpoint),
        (promises_before_writing, schedules.test_durable_entries_are_on_the_volume),
        (forgets_earlier_writes, schedules.test_writes_that_a_primary_did_not_finish_are_repeated),
        (
            keeps_a_vm_without_an_array,
            schedules.test_a_standby_takes_over_if_its_primary_loses_an_array,
        ),
        (stops_without_its_standby, schedules.test_a_stopped_vm_is_not_continued),
    ],
)
def test_a_schedule_detects(bug: Callable[[], Bug], schedule: Callable[[], None]) -> None:
    with bug(), pytest.raises((AssertionError, Failure, pytest.fail.Exception)):
        schedule()
