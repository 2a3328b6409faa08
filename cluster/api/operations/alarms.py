"""Alarms, and the thresholds that raise some."""

from __future__ import annotations

import getpass
from collections.abc import Iterable, Mapping

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.operations.arguments import MOST_64, Texts, any_text, count, texts
from cluster.api.operations.rows import Row
from cluster.rpc.alarms import LEVELS, alarm_row
from cluster.rpc.v1 import alarms_pb2 as pb
from cluster.rpc.v1.alarms_pb2_grpc import AlarmsStub
from fusion.errors import InvalidInput, NotFound
from fusion.units import parse_percent


async def list_alarms(
    connection: Connection,
    *,
    everything: bool = False,
    levels: Texts = (),
    name: str = "",
    about: str = "",
    last: int = 0,
) -> Row:
    """Return the ``last`` active alarms (0: all), the latest first, and the total of such ones."""
    query = pb.ListAlarmsQuery(
        status=pb.ALARM_STATUS_ANY if values.switch(everything, "all") else pb.ALARM_STATUS_ACTIVE,
        levels=levels_of(levels),
        name=any_text(name, "--name"),
        about=any_text(about, "--about"),
        limit=count(last, "--last"),
    )
    answer = await read_alarms(connection, query)
    return {"alarms": [alarm_row(each) for each in answer.alarms], "total": answer.total}


async def show_alarm(connection: Connection, serial: int) -> Row:
    query = pb.ListAlarmsQuery(serials=[count(serial, "SERIAL", MOST_64)])
    return alarm_row((await read_alarms(connection, query)).alarms[0])


async def read_alarms(connection: Connection, query: pb.ListAlarmsQuery) -> pb.ListAlarmsAnswer:
    return await connection.call(AlarmsStub(connection.channel).ListAlarms, query)


async def acknowledge_alarms(
    connection: Connection,
    serials: Iterable[int] = (),
    *,
    everything: bool = False,
    by: str | None = None,
) -> list[Row]:
    stub, order = AlarmsStub(connection.channel), _order(serials, everything, by)
    return [*map(alarm_row, (await connection.call(stub.AcknowledgeAlarms, order)).alarms)]


async def clear_alarms(
    connection: Connection,
    serials: Iterable[int] = (),
    *,
    everything: bool = False,
    by: str | None = None,
) -> list[Row]:
    stub, order = AlarmsStub(connection.channel), _order(serials, everything, by)
    return [*map(alarm_row, (await connection.call(stub.ClearAlarms, order)).alarms)]


async def thresholds(
    connection: Connection, name: str | None = None, **given: float | str | None
) -> list[Row]:
    """Return the thresholds of all alarms, or of one after the ``given`` changes.

    These are percentages by level or ``offset``; ``"none"`` removes a level, None leaves it.
    """
    changes = _changes(given)
    if name is None and changes:
        raise InvalidInput("ALARM: specify the alarm whose thresholds you want to change")
    stub = AlarmsStub(connection.channel)
    answer = await connection.call(stub.ListThresholds, pb.ListThresholdsQuery())
    found = [each for each in answer.thresholds if name in (None, each.name)]
    if not found:
        known = ", ".join(each.name for each in answer.thresholds)
        raise NotFound(f"usage alarm {name!r} not found; these alarms have thresholds: {known}")
    if not changes:
        return [threshold_row(each) for each in found]
    wanted = found[0]
    for field, percent in changes.items():
        if percent is None:
            wanted.ClearField(field)  # type: ignore[arg-type]
        else:
            setattr(wanted, field, percent)
    return [threshold_row(await connection.call(stub.SetThreshold, wanted))]


def threshold_row(threshold: pb.AlarmThreshold) -> Row:
    limits = {field.name: limit for field, limit in threshold.ListFields()}
    return {
        "name": threshold.name,
        **{f"{level}_percent": limits.get(level) for level in LEVELS},
        "offset_percent": threshold.offset,
    }


def levels_of(words: Texts) -> list[pb.AlarmLevel.ValueType]:
    """Return levels as messages have them. Raises ``InvalidInput``."""
    found = []
    for word in texts(words, "--level"):
        if word.strip().lower() not in LEVELS:
            raise InvalidInput(f"--level: {word!r} is not one of {', '.join(LEVELS)}")
        found.append(LEVELS[word.strip().lower()])
    return found


def _changes(given: Mapping[str, float | str | None]) -> dict[str, float | None]:
    return {
        field: None
        if field in LEVELS and str(value).strip().lower() == "none"
        else values.parsed(parse_percent, value, f"--{field}")
        for field, value in given.items()
        if value is not None
    }


def _order(serials: Iterable[int], everything: bool, by: str | None) -> pb.AlarmsOrder:
    named = [count(serial, "SERIAL", MOST_64) for serial in serials]
    if bool(named) == values.switch(everything, "all"):
        raise InvalidInput("SERIAL: specify one or more alarms, or use --all")
    return pb.AlarmsOrder(serials=named, all=everything, by=_operator() if by is None else by)


def _operator() -> str:
    """Return the login name of the user, if the system has one."""
    try:
        return getpass.getuser()
    except KeyError, OSError:  # no variable has it, nor has the system's list of users
        return ""
