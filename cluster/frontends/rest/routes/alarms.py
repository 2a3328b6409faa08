"""Active and past alarms, events, and the thresholds of alarms."""

from __future__ import annotations

import math
import re
from collections.abc import Callable, Sequence
from datetime import UTC, datetime
from typing import Any

from cluster.frontends.accounts.rights import Right
from cluster.frontends.http.errors import invalid, not_found
from cluster.frontends.rest.call import Call, Json
from cluster.frontends.rest.fields import Fields
from cluster.frontends.rest.routing import SITE, Routes
from cluster.frontends.rest.views.alarms import (
    EVENT_TYPES,
    LEVELS,
    UNSET,
    alarm_subject,
    alarm_view,
    category,
    event_number,
    event_subject,
    event_type,
    event_view,
    threshold_view,
)
from cluster.rpc.v1 import alarms_pb2, vrm_pb2
from cluster.rpc.v1.alarms_pb2_grpc import AlarmsStub

routes = Routes()

#: Latest events among which clients find those that they look for.
MOST_EVENTS = 5000

#: Keys by which clients order alarms.
_ORDERS: dict[str, Callable[[alarms_pb2.Alarm], Any]] = {
    "occurtime": lambda alarm: alarm.raised_s,
    "alarmid": lambda alarm: alarm.number,
    "alarmlevel": lambda alarm: alarm.level,
    "cleartype": lambda alarm: bool(alarm.cleared_by),
    "syncno": lambda alarm: alarm.revision,
}


@routes.query(f"{SITE}/alarms/activeAlarms")
async def list_active_alarms(call: Call) -> Json:
    return await _alarms(call, alarms_pb2.ListAlarmsQuery())


@routes.query(f"{SITE}/alarms/historyAlarms")
async def list_past_alarms(call: Call) -> Json:
    """Return cleared alarms, or those of each ``alarmCategory`` in the body."""
    if call.body.texts("alarmCategory"):
        return await _alarms(call, alarms_pb2.ListAlarmsQuery(status=alarms_pb2.ALARM_STATUS_ANY))
    return await _alarms(call, alarms_pb2.ListAlarmsQuery(status=alarms_pb2.ALARM_STATUS_CLEARED))


async def _alarms(call: Call, query: alarms_pb2.ListAlarmsQuery) -> Json:
    """Return the alarms of ``query`` that fit the body."""
    body, launch_s = call.body, _launch_s(call)
    query.levels.extend(_levels(body))
    found = [*(await call.ask(call.stub(AlarmsStub).ListAlarms, query)).alarms]
    first_s, last_s = _times(body, launch_s)
    number, name, kind = (body.text(key) for key in ("alarmId", "alarmName", "MOC"))
    types = _event_types(body)
    categories, since = body.texts("alarmCategory"), body.integer("startsync") or 0
    found = [
        alarm
        for alarm in found
        if first_s <= alarm.raised_s <= last_s
        and number in (None, alarm.number)
        and (name or "").lower() in alarm.name.lower()
        and (kind is None or kind.lower() == alarm_subject(call.urns, alarm)[0].lower())
        and (not categories or category(alarm) in categories)
        and (not types or event_type(alarm.name) in types)
        and alarm.revision >= since
    ]
    if body.boolean("objectType"):
        found = []  # those of integrated components
    for order in reversed(body.texts("order")):
        key, _, direction = order.strip().partition(" ")
        if key.lower() in _ORDERS:
            found.sort(key=_ORDERS[key.lower()], reverse=direction.strip().upper() == "DESC")
    return _page(call, found, lambda alarm: alarm_view(call.urns, alarm, launch_s))


def _event_types(body: Fields) -> list[str]:
    types = [one.lower() for one in body.texts("eventType")]
    for one in types:
        if one not in EVENT_TYPES:
            raise invalid(f"eventType: expected one of {', '.join(EVENT_TYPES)}")
    return types


def _levels(body: Fields) -> list[Any]:
    levels = body.texts("alarmLevel")
    for level in levels:
        if level not in ("1", "2", "3", "4"):
            raise invalid("alarmLevel: expected 1 (critical), 2 (major), 3 (minor) or 4 (warning)")
    return [int(level) for level in levels]


@routes.query(f"{SITE}/alarms/events")
async def list_events(call: Call) -> Json:
    """Return events that are no alarms, the latest first."""
    body, launch_s = call.body, _launch_s(call)
    first_s, last_s = _times(body, launch_s)
    number, name, kind = (body.text(key) for key in ("eventId", "eventName", "MOC"))
    request = vrm_pb2.WatchEventsRequest(last=MOST_EVENTS)
    found = [
        event
        for event in await call.collect(call.vrm.WatchEvents, request)
        if event.severity == vrm_pb2.SEVERITY_INFO
        and first_s <= event.time_s <= last_s
        and number in (None, event_number(event.kind))
        and (name or "").lower() in event.kind.lower()
        and (kind is None or kind.lower() == event_subject(call.urns, event)[0].lower())
    ]
    if body.boolean("objectType"):
        found = []  # those of integrated components
    if not any(order.lower().endswith(" asc") for order in body.texts("order")):
        found.reverse()
    return _page(call, found, lambda event: event_view(call.urns, event, launch_s))


def _page(call: Call, rows: Sequence[Any], view: Callable[[Any], Json]) -> Json:
    limit, offset = call.page_bounds()
    page = call.page("items", rows, view)
    size = len(page["items"])
    return page | {"itemSize": size, "pageno": offset // limit + 1 if limit else 1}


def _times(body: Fields, launch_s: float) -> tuple[float, float]:
    """Return the emulated times between which alarms have to be raised."""
    first, last = (_instant_s(body, key, launch_s) for key in ("occurStartTime", "occurStopTime"))
    return -math.inf if first is None else first, math.inf if last is None else last


def _instant_s(body: Fields, key: str, launch_s: float) -> float | None:
    """Return an instant that clients write as milliseconds since 1970, or as a date."""
    written = body.text(key)
    if written is None or written == "0":
        return None
    if re.fullmatch(r"\d{1,18}(\.\d*)?", written):
        return float(written) / 1000 - launch_s
    try:
        date = datetime.strptime(written, "%Y-%m-%d %H:%M:%S").replace(tzinfo=UTC)
    except ValueError:
        raise invalid(
            f"{key}: expected milliseconds since 1970, or a date such as 2024-01-31 12:00:00"
        ) from None
    return date.timestamp() - launch_s


def _launch_s(call: Call) -> float:
    return call.context.settings.starts_at.replace(tzinfo=UTC).timestamp()


# Thresholds


@routes.get(f"{SITE}/monitors/AlarmThreshold/queryAll")
async def list_thresholds(call: Call) -> Json:
    items = [threshold_view(*each) for each in enumerate(await _thresholds(call), 1)]
    return {"total": len(items), "itemSize": len(items), "result": 0, "items": items}


async def _thresholds(call: Call) -> list[alarms_pb2.AlarmThreshold]:
    query = alarms_pb2.ListThresholdsQuery()
    return [*(await call.ask(call.stub(AlarmsStub).ListThresholds, query)).thresholds]


@routes.post(f"{SITE}/monitors/AlarmThreshold/modify", Right.MANAGE_ALARMS)
async def modify_threshold(call: Call) -> Json:
    """Change the levels and the offset in the body of one threshold."""
    body, thresholds = call.body, await _thresholds(call)
    number = body.integer("id") or 0
    if not 1 <= number <= len(thresholds):
        raise not_found(f"id: threshold {number} not found; see queryAll")
    threshold: Any = thresholds[number - 1]
    for key, level in LEVELS.items():
        limit = body.integer(key)
        if limit == UNSET:
            threshold.ClearField(level)
        elif limit is not None:
            setattr(threshold, level, limit)
    offset = body.integer("eviValue")
    if offset is not None:
        threshold.offset = offset
    await call.ask(call.stub(AlarmsStub).SetThreshold, threshold)
    return {"result": 0}
