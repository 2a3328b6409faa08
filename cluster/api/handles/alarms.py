"""Alarms, and the thresholds that raise some."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from enum import StrEnum

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.handles.alarm_forwarding import AlarmForwarding
from cluster.api.handles.clusters import Cluster
from cluster.api.handles.handle import Collection, Driven, Handle
from cluster.api.handles.hosts import Host
from cluster.api.handles.names import plain_name
from cluster.api.handles.records import Record, Records
from cluster.api.handles.vms import Vm
from cluster.api.operations import alarms as operations
from cluster.api.operations.alarm_forwarding import receivers_of
from cluster.api.operations.rows import Row
from fusion.errors import NotFound

__all__ = ["Alarm", "AlarmLevel", "AlarmThreshold", "Alarms"]


class AlarmLevel(StrEnum):
    """Level of an alarm, the most urgent first."""

    CRITICAL = "critical"
    MAJOR = "major"
    MINOR = "minor"
    WARNING = "warning"
    UNKNOWN = "unknown"


class Alarm(Handle):
    """A condition that an operator should act on, with a ``name`` such as ``host.faulty``."""

    serial: int
    #: The product's number for this kind of alarm.
    number: str
    level: AlarmLevel
    meaning: str
    message: str
    cluster: str | None
    host: str | None
    vm: str | None
    vm_id: str | None
    #: Any other object that it concerns, such as a datastore.
    object: str | None
    raised_s: float
    updated_s: float
    cleared_s: float | None
    cleared_by: str | None
    acknowledged_s: float | None
    acknowledged_by: str | None
    #: How many times it has been raised.
    times: int

    @property
    def object_class(self) -> str:
        """The kind of object it concerns; ``class`` in ``to_dict()``."""
        return str(self._row()["class"])

    _identity = "serial"

    async def _read(self, connection: Connection) -> Row:
        return await operations.show_alarm(connection, int(self._key))

    def acknowledge(self) -> None:
        """Record that someone is handling the alarm; it stays active."""
        self._driver.do(lambda it: operations.acknowledge_alarms(it, [int(self._key)]))

    def clear(self) -> None:
        """Clear the alarm manually; its condition can raise it again."""
        self._driver.do(lambda it: operations.clear_alarms(it, [int(self._key)]))


class AlarmThreshold(Record):
    """The thresholds for each level of a usage alarm."""

    name: str
    critical_percent: float | None
    major_percent: float | None
    minor_percent: float | None
    warning_percent: float | None
    #: Hysteresis: how far usage must fall below a threshold to clear that level, in percent of the
    #: threshold.
    offset_percent: float


class Alarms(Collection[Alarm]):
    """The active alarms, newest first. Index by name, or by the serial of any alarm."""

    _handle, _noun = Alarm, "active alarm"

    async def _read(self, connection: Connection) -> list[Row]:
        return list((await operations.list_alarms(connection))["alarms"])

    async def _read_named(self, connection: Connection, name: str) -> list[Row]:
        return list((await operations.list_alarms(connection, name=name, last=1))["alarms"])

    def _has(self, handle: Handle) -> bool:
        with suppress(NotFound):
            return handle._row()["cleared_s"] is None
        return False

    def __len__(self) -> int:
        return int(self._driver.read(lambda it: operations.list_alarms(it, last=1))["total"])

    def __getitem__(self, name: int | str | Alarm) -> Alarm:
        if isinstance(name, str | Handle):
            return super().__getitem__(name)
        return Alarm(self._driver, self._driver.read(lambda it: operations.show_alarm(it, name)))

    def select(
        self,
        *,
        all: bool = False,
        level: str | Iterable[str] = (),
        name: str = "",
        about: Vm | Host | Cluster | str | None = None,
        last: int = 0,
    ) -> Records[Alarm]:
        """Return the active alarms, or ``all``, filtered by level, name pattern or object.

        ``last`` keeps only that many of the newest; 0 keeps all.
        """
        of = "" if about is None else plain_name(self._driver, about, (Vm, Host, Cluster), "about")
        found = self._driver.read(
            lambda it: operations.list_alarms(
                it, everything=all, levels=level, name=name, about=of, last=last
            )
        )
        return self._handles(found["alarms"])

    def acknowledge(self, *alarms: Alarm | int, all: bool = False) -> Records[Alarm]:
        """Acknowledge the given alarms, or ``all`` active ones, and return them."""
        serials = self._serials(alarms)
        return self._handles(
            self._driver.do(lambda it: operations.acknowledge_alarms(it, serials, everything=all))
        )

    def clear(self, *alarms: Alarm | int, all: bool = False) -> Records[Alarm]:
        """Clear the given alarms, or ``all`` active ones, and return them."""
        serials = self._serials(alarms)
        return self._handles(
            self._driver.do(lambda it: operations.clear_alarms(it, serials, everything=all))
        )

    @property
    def thresholds(self) -> Records[AlarmThreshold]:
        """The thresholds of all usage alarms."""
        return Records(map(AlarmThreshold, self._driver.read(operations.thresholds)))

    def threshold(
        self,
        name: str,
        *,
        critical: float | str | None = None,
        major: float | str | None = None,
        minor: float | str | None = None,
        warning: float | str | None = None,
        offset: float | str | None = None,
    ) -> AlarmThreshold:
        """Change the given thresholds of an alarm, in percent, and return all of its thresholds.

        ``"none"`` removes a level.
        """
        values.text(name, "name")
        given = {"critical": critical, "major": major, "minor": minor, "warning": warning}
        given["offset"] = offset
        changes = any(value is not None for value in given.values())
        send = self._driver.do if changes else self._driver.read
        return AlarmThreshold(send(lambda it: operations.thresholds(it, name, **given))[0])

    def forward(
        self,
        *,
        webhook: str | Iterable[str] = (),
        syslog: str | Iterable[str] = (),
        level: str | Iterable[str] = (),
    ) -> AlarmForwarding:
        """Send the active alarms and all later changes to webhooks and syslog servers."""
        receivers, levels = receivers_of(webhook, syslog), operations.levels_of(level)
        return AlarmForwarding(self._driver, receivers, levels)

    def _handles(self, rows: Iterable[Row]) -> Records[Alarm]:
        return Records(Alarm(self._driver, row) for row in rows)

    def _serials(self, alarms: Iterable[Alarm | int]) -> list[int]:
        for each in alarms:
            if isinstance(each, Handle):
                plain_name(self._driver, each, (Alarm,), "alarm")
        return [int(each._key) if isinstance(each, Alarm) else each for each in alarms]


class WithAlarms(Driven):
    """Part of ``Datacenter``."""

    @property
    def alarms(self) -> Alarms:
        """Its alarms."""
        return Alarms(self._driver)


COMMANDS: dict[str, str] = {
    "alarm list": "Alarms.select",
    "alarm show": "Datacenter.alarms",
    "alarm acknowledge": "Alarms.acknowledge",
    "alarm clear": "Alarms.clear",
    "alarm threshold": "Alarms.threshold",
    "alarm forward": "Alarms.forward",
}
