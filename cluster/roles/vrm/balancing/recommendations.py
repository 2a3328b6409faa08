"""Durable log of recommendations: moves of VMs, and hosts to switch on or off."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from cluster.roles.vrm.balancing.totals import RecommendationTotals
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.tasks.broadcast import Broadcast
from cluster.rpc.v1.balancing_pb2 import Recommendation
from fusion.base.reasons import obstacle_of
from fusion.base.retention import KEPT_RECORDS
from fusion.errors import NotFound

#: Number of recommendations that are kept.
KEPT = KEPT_RECORDS

MIGRATE = "migrate"
POWER_ON = "power-on"
POWER_OFF = "power-off"

#: States, in their order. An open recommendation can be applied; an applied one is carried out.
OPEN = "open"
APPLIED = "applied"
DONE = "done"
FAILED = "failed"
EXPIRED = "expired"

#: Instant that has not come.
NOT_YET = -1.0


class RecommendationLog:
    """All recommendations, oldest first; a record changes only through its methods."""

    def __init__(self, core: Core) -> None:
        self._store = core.store
        self._clock = core.clock
        rows = core.store.read("SELECT record FROM recommendations ORDER BY number")
        records = [Recommendation.FromString(record) for (record,) in rows]
        self._records = {record.number: record for record in records}
        self.totals = RecommendationTotals()
        #: Notified whenever a recommendation ends.
        self.ended = Broadcast()
        self._active = {record.number: record for record in records if _active(record)}

    def find(self, number: int) -> Recommendation:
        """Return a recommendation. Raises ``NotFound``."""
        record = self._records.get(number)
        if record is None:
            raise NotFound(
                f"recommendation {number} not found; 'fusion drs recommendations' shows them all"
            )
        return record

    def later_than(self, number: int, cluster: str) -> Iterator[Recommendation]:
        """Yield the recommendations after ``number``, of ``cluster`` unless that is empty."""
        for record in self._records.values():
            if record.number > number and cluster in ("", record.cluster):
                yield record

    def open(self, cluster: str = "") -> list[Recommendation]:
        """Return the recommendations that can be applied."""
        return self._in_state(OPEN, cluster)

    def applied(self, cluster: str = "") -> list[Recommendation]:
        """Return the recommendations that are being carried out."""
        return self._in_state(APPLIED, cluster)

    def _in_state(self, state: str, cluster: str) -> list[Recommendation]:
        return [
            record
            for record in self._active.values()
            if record.state == state and cluster in ("", record.cluster)
        ]

    def next_number(self) -> int:
        return self._store.raise_counter("recommendation")

    def add(self, records: Sequence[Recommendation]) -> None:
        """Add new recommendations, which are open."""
        for record in records:
            record.state, record.created_s = OPEN, self._clock.now()
            record.applied_s = record.ended_s = NOT_YET
            self._records[record.number] = self._active[record.number] = record
            self._write(record)
        while len(self._records) > KEPT:
            oldest = next(number for number in self._records if number not in self._active)
            del self._records[oldest]
            self._store.write("DELETE FROM recommendations WHERE number = ?", (oldest,))

    def renew(self, record: Recommendation, later: Recommendation) -> None:
        """Give an open recommendation the figures of a ``later`` plan that has it as well."""
        later.state, later.created_s = record.state, record.created_s
        later.applied_s = later.ended_s = NOT_YET
        record.CopyFrom(later)
        self._write(record)

    def apply(self, record: Recommendation) -> None:
        """Record that ``record`` is to be carried out."""
        record.state, record.applied_s = APPLIED, self._clock.now()
        self._write(record)

    def set_task(self, record: Recommendation, task: str) -> None:
        record.task = task
        self._write(record)

    def end(self, record: Recommendation, state: str, outcome: str = "") -> None:
        """Record the end, with a sentence on its reason."""
        record.state, record.outcome, record.ended_s = state, outcome, self._clock.now()
        record.obstacle = obstacle_of(outcome)
        del self._active[record.number]
        self.totals.add(record, done=state == DONE)
        self._write(record)
        self.ended.notify()

    def _write(self, record: Recommendation) -> None:
        self._store.write(
            "INSERT OR REPLACE INTO recommendations VALUES (?, ?)",
            (record.number, record.SerializeToString()),
        )


def _active(record: Recommendation) -> bool:
    return record.state in (OPEN, APPLIED)
