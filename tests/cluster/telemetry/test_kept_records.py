"""Records that have not ended are read again, and sent only if they have changed."""

from __future__ import annotations

from cluster.rpc.v1.vrm_pb2 import Failover
from cluster.simulated.network.direct import at_once
from cluster.telemetry.kept_records import KeptRecords
from cluster.telemetry.state_history.sections.section import Patch
from cluster.telemetry.vrm_records import has_ended

NOT_YET = -1.0


def records_of(ended_s: dict[int, float]) -> KeptRecords[Failover]:
    """Return a reader of the failovers that ``ended_s`` has at each read, by number."""

    async def ask(after: int, _: float | None) -> list[Failover]:
        return [Failover(number=n, ended_s=at_s) for n, at_s in ended_s.items() if n > after]

    return KeptRecords(ask, has_ended)


def test_records_are_read_again_until_they_have_ended() -> None:
    ended_s = {1: 2.0, 2: NOT_YET, 3: 3.0}
    records = records_of(ended_s)
    assert [each.number for each in at_once(records.read_recent())] == [1, 2, 3]
    assert records.under_way

    ended_s[2] = 4.0
    assert [each.number for each in at_once(records.read_recent())] == [2, 3]
    assert not at_once(records.read_recent())
    assert (records.after, records.under_way) == (3, False)


def test_records_that_the_vrm_has_deleted_are_kept() -> None:
    ended_s = {1: 2.0, 2: NOT_YET}
    records = records_of(ended_s)
    at_once(records.read())
    del ended_s[1]
    ended_s[2] = 4.0
    assert [each.ended_s for each in at_once(records.read())] == [2.0, 4.0]


def test_only_changed_rows_are_sent() -> None:
    patch = Patch()
    patch.put_changed("moves", {1: "done", 2: "copying"}, {2: "copying"})
    assert not patch
    patch.put_changed("moves", {2: "copying", 3: "done"}, {2: "done", 3: "done", 4: "queued"})
    assert patch.tables == {"moves": {"2": "done", "4": "queued"}}
