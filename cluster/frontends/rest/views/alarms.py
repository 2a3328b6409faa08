"""Alarms, events and thresholds in the JSON of FusionCompute."""

from __future__ import annotations

import re
from typing import Any
from zlib import crc32

from cluster.frontends.identities import Urns
from cluster.rpc.v1 import alarms_pb2, vrm_pb2
from fusion.availability.alarms import ALARMS

#: Threshold of a level that is not used.
UNSET = 65535

LEVELS = {
    "alarmThrCritical": "critical",
    "alarmThrMajor": "major",
    "alarmThrMinor": "minor",
    "alarmThrWarning": "warning",
}

Subject = tuple[str, str, str]

#: Types of events by the beginning of an alarm's name. The first one that fits decides.
_EVENT_TYPES = {
    "host.disconnected": "communications",
    "host.isolated": "communications",
    "host.no-quorum": "communications",
    "host.uplink": "communications",
    "host.": "equipment",
    "datastore.": "equipment",
    "array.": "equipment",
}
_USAGE = re.compile(r"\.(cpu|memory)-usage$|\.space$|\.load$|^host\.swapping$")

EVENT_TYPES = (
    "communications",
    "quality of service",
    "processing error",
    "equipment",
    "environmental",
)


def event_type(name: str) -> str:
    """Return the type of the events that raise the alarm ``name``, one of ``EVENT_TYPES``."""
    if _USAGE.search(name):
        return "quality of service"
    fitting = (kind for start, kind in _EVENT_TYPES.items() if name.startswith(start))
    return next(fitting, "processing error")


def milliseconds(launch_s: float, at_s: float) -> str:
    """Return an emulated instant in milliseconds since 1970, the form of all dates of alarms."""
    return str(round(1000 * (launch_s + at_s)))


def alarm_subject(urns: Urns, alarm: alarms_pb2.Alarm) -> Subject:
    """Return the type, URN and name of the object that an alarm is about."""
    if alarm.vm_id:
        return "vms", urns.of("vms", alarm.vm_id), alarm.vm
    if alarm.name.startswith("datastore.") and alarm.object:
        return "DATASTORE", urns.of("datastores", alarm.object), alarm.object
    return _subject(urns, alarm.host, alarm.cluster, alarm.name)


def _subject(urns: Urns, host: str, cluster: str, kind: str) -> Subject:
    if host:
        return "hosts", urns.of("hosts", host), host
    if cluster:
        return "clusters", urns.of("clusters", cluster), cluster
    if kind.startswith(("vrm.", "drs.")):
        return "vrms", urns.of("vrms", "vrm"), "vrm"
    return "sites", urns.site, ""


def category(alarm: alarms_pb2.Alarm) -> str:
    """Return 1 for an alarm that was cleared, 2 for one that was raised again, otherwise 0."""
    if alarm.HasField("cleared_s"):
        return "1"
    return "2" if alarm.updated_s > alarm.raised_s else "0"


def alarm_view(urns: Urns, alarm: alarms_pb2.Alarm, launch_s: float) -> dict[str, Any]:
    kind, urn, name = alarm_subject(urns, alarm)
    cleared, known = alarm.HasField("cleared_s"), ALARMS.get(alarm.name)
    return {
        "iSerialNo": alarm.serial,
        "iSyncNo": alarm.revision,
        "svAlarmID": alarm.number,
        "svAlarmName": alarm.name,
        "objectType": kind,
        "objectUrn": urn,
        "urnByName": name,
        "iAlarmCategory": category(alarm),
        "iAlarmLevel": str(int(alarm.level)),
        "iClearType": ("1" if alarm.cleared_by else "0") if cleared else None,
        "dtOccurTime": milliseconds(launch_s, alarm.raised_s),
        "dtArrivedTime": milliseconds(launch_s, alarm.raised_s),
        "dtUpdateTime": milliseconds(launch_s, alarm.updated_s),
        "dtClearTime": milliseconds(launch_s, alarm.cleared_s) if cleared else "-",
        "svClearAlarmUserName": alarm.cleared_by,
        "svAlarmCause": alarm.meaning,
        "svAdditionalInfo": alarm.message,
        "svLocationInfo": "; ".join(filter(None, (alarm.cluster, alarm.host, alarm.object))),
        "svEventType": event_type(alarm.name),
        "svMoc": kind,
        "iAutoClear": "1" if known is not None and known.cleared_by else "0",
        "iAffectOpFlag": "",
        "iDisplay": "0",
        "iParse": "0",
    }


def event_view(urns: Urns, event: vrm_pb2.Event, launch_s: float) -> dict[str, Any]:
    kind, urn, name = event_subject(urns, event)
    return {
        "eventID": event_number(event.kind),
        "eventName": event.kind,
        "objectType": kind,
        "objectUrn": urn,
        "urnByName": name,
        "occurTime": milliseconds(launch_s, event.time_s),
        "additionalInfo": event.message,
        "locationInfo": "; ".join(filter(None, (event.cluster, event.host))),
        "isParse": "0",
    }


def event_subject(urns: Urns, event: vrm_pb2.Event) -> Subject:
    if event.vm:
        return "vms", urns.of("vms", event.vm), event.vm
    return _subject(urns, event.host, event.cluster, event.kind)


def event_number(kind: str) -> str:
    """Return a number in the form of those of events, which never changes."""
    return f"15.39{crc32(kind.encode()) % 100_000:05d}"


def threshold_view(number: int, threshold: Any) -> dict[str, Any]:
    """Return the threshold with the ``number`` by which clients change it."""
    kind, _, metric = threshold.name.partition(".")
    return {
        "id": str(number),
        "alarmID": ALARMS[threshold.name].number,
        "metricId": {"cpu-usage": "cpu_usage", "memory-usage": "mem_usage"}.get(metric, metric),
        "metricDesc": threshold.meaning or ALARMS[threshold.name].meaning,
        "objectType": f"{kind}s",
        "objectTypeDesc": kind,
        "metricUnit": "%",
        "alarmCompFlag": "0",
        **{
            key: str(round(getattr(threshold, level)) if threshold.HasField(level) else UNSET)
            for key, level in LEVELS.items()
        },
        "eviValue": str(round(threshold.offset)),
    }
