"""Tables of records: what is put is read again, whatever its fields are."""

from __future__ import annotations

from dataclasses import dataclass, replace
from pathlib import Path

from cluster.live.actors.stores import LiveStores
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.roles.vrm.tasks.table import ColumnCodec, Table
from cluster.roles.vrm.tasks.tasks import TaskStatus
from fusion.base.volume_id import VolumeId


@dataclass(frozen=True)
class Row:
    number: int
    volume: VolumeId
    state: TaskStatus
    hidden: bool
    words: tuple[str, ...]
    seen: int = 0


def test_records_are_read_as_they_were_put(tmp_path: Path) -> None:
    def failed(error: BaseException) -> None:
        raise AssertionError("no write should have failed") from error

    store = VrmStore.open(LiveStores(tmp_path), failed)
    columns = "number INTEGER PRIMARY KEY, volume_number, volume_place, state, hidden, text"
    store.write(f"CREATE TABLE things ({columns})")
    words = ColumnCodec(
        ["text"], lambda words: (" ".join(words),), lambda text: tuple(text.split())
    )
    names = ["number", "volume", "state", "hidden", "words"]
    table = Table(store, "things", Row, names, {"words": words})
    first = Row(1, VolumeId(7, 2), TaskStatus.RUNNING, True, ("a", "b"), seen=3)
    table.put(first)
    table.put(replace(first, number=2))
    table.put(replace(first, hidden=False))
    assert store.read("SELECT text FROM things WHERE number = 1") == [("a b",)]
    found = list(table.read("WHERE number < ? ORDER BY number", (3,)))
    assert found == [replace(first, hidden=False, seen=0), replace(first, number=2, seen=0)]
    assert isinstance(found[0].volume, VolumeId) and found[0].hidden is False
