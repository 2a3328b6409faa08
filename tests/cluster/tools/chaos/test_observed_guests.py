"""The guest record has to know each VM on each host on which the VRM has listed it."""

import asyncio
from unittest.mock import AsyncMock, Mock

import pytest

from cluster.rpc.v1.common_pb2 import VM_STATE_RUNNING
from cluster.tools.chaos.observation.guests import ObservedGuests
from cluster.tools.chaos.observation.measurements import VmSample
from fusion.availability.guest_record.entries import DownCause, GuestChange
from fusion.availability.guest_record.record import GuestRecord


def guest(at_s, vm, host, cause=None):
    return GuestChange(at_s, host, vm, 1, host, 1, at_s, cause)


LEFT = guest(5, "db", "h1", DownCause.LEFT_HOST)
OTHER = guest(1, "web", "h2")


@pytest.mark.parametrize(
    ("entries", "is_complete"), [([OTHER, LEFT], True), ([LEFT], False), ([OTHER], False)]
)
def test_only_a_vm_that_was_lost_on_its_way_may_lack_an_entry(entries, is_complete):
    record = GuestRecord()
    for entry in (guest(0, "db", "h1"), *entries):
        record.add(entry)
    operator = Mock(deployment=Mock(guest_record=AsyncMock(return_value=record)))
    guests = ObservedGuests(operator, Mock(), may_fail=lambda: False)
    guests.note_running([VmSample("db", "h2", VM_STATE_RUNNING)])
    _, missing = asyncio.run(guests.read_checked())
    assert missing == ("" if is_complete else "it has no entry for db on h2")
