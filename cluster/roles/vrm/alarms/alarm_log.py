"""Alarms of a datacenter: those that are active, and their history."""

from __future__ import annotations

from collections import Counter
from collections.abc import AsyncIterator, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from cluster.roles.vrm.tasks.broadcast import Broadcast
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.roles.vrm.tasks.table import Table
from cluster.runtime.clock import Clock
from fusion.availability.alarms import ALARMS, Alarm, Level
from fusion.base.retention import KEPT_RECORDS
from fusion.errors import NotFound, Refused

#: Number of changes after which a cleared alarm is deleted.
KEPT = KEPT_RECORDS
_PAGE = 500


class AlarmObject(NamedTuple):
    """Object that an alarm is about; names that do not apply are empty.

    Only the ``key`` tells objects apart. It is the id of a VM, or else a name.
    """

    key: str = ""
    cluster: str = ""
    host: str = ""
    vm_id: str = ""
    vm: str = ""


@dataclass(slots=True, eq=False)
class AlarmRecord:
    """One alarm, from its first event until it was cleared.

    Every change gets the next ``revision``, and the ``serial`` of an alarm is its first one.
    """

    serial: int
    name: str
    level: Level
    object: str
    cluster: str
    host: str
    vm_id: str
    vm: str
    message: str
    raised_s: float
    updated_s: float
    cleared_s: float | None = None
    cleared_by: str = ""
    acknowledged_s: float | None = None
    acknowledged_by: str = ""
    times: int = 1
    revision: int = 0
    #: Whether an operator has cleared it while its cause persists, so that it will be raised again.
    returns: bool = False


@dataclass(frozen=True, slots=True)
class AlarmFilter:
    """Conditions on alarms; those that are not set do not restrict them."""

    active: bool | None = None
    levels: Sequence[int] = ()
    name: str = ""  # with wildcards
    about: str = ""


class AlarmLog:
    """Raises and clears alarms. At most one of each name is active for an object."""

    def __init__(self, store: VrmStore, clock: Clock) -> None:
        self._store = store
        self._clock = clock
        self._changed = Broadcast()
        self._active: dict[str, dict[str, AlarmRecord]] = {}  # by name, then by object
        self._by_serial: dict[int, AlarmRecord] = {}  # the active ones
        self._table = Table(store, "alarms", AlarmRecord)
        for record in self._table.read("WHERE cleared_s IS NULL"):
            self._active.setdefault(record.name, {})[record.object] = record
            self._by_serial[record.serial] = record
        #: Records that will return, by name and object.
        self.returning: dict[tuple[str, str], AlarmRecord] = {
            (record.name, record.object): record for record in self._table.read("WHERE returns")
        }
        # The latest changes are always kept, so no number is used twice.
        ((self.revision,),) = store.read("SELECT ifnull(max(revision), 0) FROM alarms")

    def active(self, name: str) -> dict[str, AlarmRecord]:
        """Return the active alarms of a name by the keys of their objects; to be read."""
        return self._active.get(name, {})

    def raise_returning(self) -> None:
        """Raise the alarms again that operators have cleared, and whose cause hasn't ended."""
        for old in [*self.returning.values()]:
            about = AlarmObject(old.object, old.cluster, old.host, old.vm_id, old.vm)
            # The old message may have durations and other values that are outdated by now.
            message = f"the cause of alarm {old.serial} persists: {ALARMS[old.name].meaning}"
            with self._store.transaction():
                self.raise_alarm(ALARMS[old.name], about, message, level=old.level)

    def totals(self) -> dict[tuple[str], int]:
        """Return the number of active alarms by level."""
        levels = Counter(each.level for each in self.all_active())
        return {(level.name.lower(),): levels[level] for level in Level}

    def all_active(self) -> Iterator[AlarmRecord]:
        for records in self._active.values():
            yield from records.values()

    def raise_alarm(
        self,
        alarm: Alarm,
        about: AlarmObject,
        message: str,
        *,
        level: Level | None = None,
        at_s: float | None = None,
    ) -> None:
        """Raise an alarm, or update the active one. One that nothing clears ends at once."""
        now_s = self._clock.now() if at_s is None else at_s
        level = level or alarm.level
        record = self.active(alarm.name).get(about.key)
        if record is None:
            self._cancel_return(alarm.name, about.key)
            record = AlarmRecord(
                self.revision + 1,
                alarm.name,
                level,
                *about,
                message,
                raised_s=now_s,
                updated_s=now_s,
            )
            if alarm.cleared_by:
                self._active.setdefault(alarm.name, {})[about.key] = record
                self._by_serial[record.serial] = record
            else:
                record.cleared_s = now_s
        else:
            if level < record.level:  # more urgent than what was acknowledged
                record.acknowledged_s, record.acknowledged_by = None, ""
            record.level, record.message = level, message
            record.host, record.updated_s = about.host, now_s
            record.times += 1
        self._write(record)

    def clear(self, name: str, key: str, at_s: float | None = None) -> None:
        """Clear the alarm of an object, if it is active: its cause has ended."""
        self._cancel_return(name, key)
        record = self.active(name).get(key)
        if record is not None:
            self._clear(record, self._clock.now() if at_s is None else at_s, "")

    def clear_vm(self, vm_id: str, at_s: float) -> None:
        """Clear all alarms of a VM that was deleted, and of its volumes."""
        for record in (*self.all_active(), *self.returning.values()):
            if record.vm_id == vm_id:
                self.clear(record.name, record.object, at_s)

    def clear_host(self, host: str, at_s: float) -> None:
        """Clear all alarms of a host that was removed."""
        for name in [name for name in ALARMS if name.startswith("host.")]:
            self.clear(name, host, at_s)

    def serials(self) -> list[int]:
        """Return the numbers of all active alarms, the latest first."""
        return sorted((each.serial for each in self.all_active()), reverse=True)

    # Orders of operators

    def acknowledge(self, serials: Iterable[int], by: str) -> list[AlarmRecord]:
        """Acknowledge alarms. Raises ``NotFound``, or ``Refused`` if one is not active."""
        records = self._find_active(serials)
        with self._store.transaction():
            for record in records:
                if record.acknowledged_s is None:
                    record.acknowledged_s, record.acknowledged_by = self._clock.now(), by
                    self._write(record)
        return records

    def clear_all(self, serials: Iterable[int], by: str) -> list[AlarmRecord]:
        """Clear alarms. Raises ``NotFound``, or ``Refused`` if one is not active."""
        records = self._find_active(serials)
        with self._store.transaction():
            for record in records:
                alarm = ALARMS.get(record.name)
                # A measured alarm returns with the next measurement.
                if alarm and not (alarm.measured or alarm.of_request):
                    record.returns = True
                    self.returning[record.name, record.object] = record
                self._clear(record, self._clock.now(), by)
        return records

    def _find_active(self, serials: Iterable[int]) -> list[AlarmRecord]:
        records = self.find(serials)
        for record in records:
            if record.cleared_s is not None:
                raise Refused(f"alarm {record.serial} ({record.name}) is already cleared")
        return records

    # Reading

    def find(self, serials: Iterable[int]) -> list[AlarmRecord]:
        """Return alarms by their numbers. Raises ``NotFound``."""
        active = self._by_serial
        return [active.get(serial) or self._stored(serial) for serial in dict.fromkeys(serials)]

    def select(
        self, wanted: AlarmFilter, offset: int = 0, limit: int = 0
    ) -> tuple[list[AlarmRecord], int]:
        """Return a page of alarms, the latest first, and the number of all that were found."""
        terms, values = ["1"], list[object]()
        if wanted.active is not None:
            terms.append(f"cleared_s IS {'' if wanted.active else 'NOT '}NULL")
        if wanted.levels:
            terms.append(f"level IN ({', '.join('?' * len(wanted.levels))})")
            values += wanted.levels
        if wanted.name:
            terms.append("name GLOB ?")
            values.append(wanted.name)
        if wanted.about:
            terms.append("? IN (object, cluster, host, vm_id, vm)")
            values.append(wanted.about)
        where = f"WHERE {' AND '.join(terms)}"
        ((total,),) = self._store.read(f"SELECT count(*) FROM alarms {where}", values)
        page = f"{where} ORDER BY serial DESC LIMIT ? OFFSET ?"
        return [*self._table.read(page, (*values, limit or -1, offset))], total

    async def watch(self, after: int) -> AsyncIterator[AlarmRecord]:
        """Yield each alarm with a revision above ``after``, and then each change.

        A slow reader misses intermediate changes, never the last one.
        """
        while True:
            later = f"WHERE revision > ? ORDER BY revision LIMIT {_PAGE}"
            records = [*self._table.read(later, (after,))]
            for record in records:
                yield record
                after = record.revision
            if not records:
                await self._changed.wait()

    def _stored(self, serial: int) -> AlarmRecord:
        known = serial <= self.revision  # larger numbers may not fit into the database
        found = [*self._table.read("WHERE serial = ?", (serial,))] if known else []
        if not found:
            raise NotFound(f"alarm {serial} not found; 'fusion alarm list --all' shows all alarms")
        return found[0]

    def _cancel_return(self, name: str, key: str) -> None:
        if record := self.returning.pop((name, key), None):
            record.returns = False
            self._table.put(record)  # without a revision, since readers see no change

    def _clear(self, record: AlarmRecord, now_s: float, by: str) -> None:
        del self._active[record.name][record.object]
        del self._by_serial[record.serial]
        record.cleared_s = record.updated_s = now_s
        record.cleared_by = by
        self._write(record)

    def _write(self, record: AlarmRecord) -> None:
        self.revision += 1
        record.revision = self.revision
        self._table.put(record)
        if record.revision % (KEPT // 10) == 0:
            self._store.write(
                "DELETE FROM alarms WHERE cleared_s IS NOT NULL AND revision <= ?",
                (record.revision - KEPT,),
            )
        self._changed.notify()
