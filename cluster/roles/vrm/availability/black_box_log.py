"""Records of lost hosts, each with the newest copy of its black box."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.vrm.tasks.store import VrmStore
from cluster.rpc.v1.black_boxes_pb2 import BlackBoxCopy
from cluster.telemetry.black_boxes.journal import Source

#: Records that are kept of each host.
KEPT = 5


@dataclass(slots=True, eq=False)
class StoredBox:
    """Loss of a host; ``copy`` has no journal until a party has given one."""

    number: int
    copy: BlackBoxCopy


class BlackBoxLog:
    """The last records of each host; all writes go to the database at once."""

    def __init__(self, store: VrmStore) -> None:
        self._store = store
        self._boxes: dict[str, list[StoredBox]] = {}
        for number, copy in store.read("SELECT number, copy FROM black_boxes ORDER BY number"):
            box = StoredBox(number, BlackBoxCopy.FromString(copy))
            self._boxes.setdefault(box.copy.host, []).append(box)

    def of(self, host: str) -> list[StoredBox]:
        """Return the records of ``host``, the oldest first."""
        return self._boxes.get(host, [])

    def all(self) -> list[StoredBox]:
        return [box for boxes in self._boxes.values() for box in boxes]

    def add(self, host: str, incarnation: int, cause: str, found_s: float) -> StoredBox:
        loss = BlackBoxCopy.Loss(cause=cause, found_s=found_s)
        copy = BlackBoxCopy(host=host, incarnation=incarnation, source=Source.VRM, loss=loss)
        boxes = self._boxes.setdefault(host, [])
        with self._store.transaction():
            boxes.append(StoredBox(self._store.raise_counter("black box"), copy))
            self.save(boxes[-1])
            if len(boxes) > KEPT:
                self.remove(boxes[0])
        return boxes[-1]

    def save(self, box: StoredBox) -> None:
        """Write a record that has changed, unless it has been removed."""
        if box in self.of(box.copy.host):
            values = box.number, box.copy.host, box.copy.SerializeToString()
            self._store.write("REPLACE INTO black_boxes VALUES (?, ?, ?)", values)

    def remove(self, box: StoredBox) -> None:
        self._boxes[box.copy.host].remove(box)
        self._store.write("DELETE FROM black_boxes WHERE number = ?", (box.number,))
