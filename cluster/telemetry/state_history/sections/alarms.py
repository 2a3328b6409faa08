"""Alarms, active and ended ones."""

from __future__ import annotations

from typing import Any

from cluster.rpc.v1 import alarms_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.alarms_pb2_grpc import AlarmsStub
from cluster.telemetry.state_history.sections.section import Channel, Patch, word

#: Alarms that are read at first; more than people look at.
MOST = 500


class Alarms:
    """The table ``alarms``."""

    def __init__(self, channel: Channel) -> None:
        self._alarms = AlarmsStub(channel)
        self._changes = -1

    async def read(self, states: vrm_pb2.States, patch: Patch) -> None:
        if states.alarm_changes == self._changes:
            return
        query = pb.ListAlarmsQuery(status=pb.ALARM_STATUS_ANY, limit=MOST)
        answer = await self._alarms.ListAlarms(query)
        changed = [alarm for alarm in answer.alarms if alarm.revision > self._changes]
        self._changes = answer.revision
        patch.tables["alarms"] = {str(alarm.serial): _row(alarm) for alarm in changed}


def _row(alarm: pb.Alarm) -> dict[str, Any]:
    return {
        "serial": alarm.serial,
        "name": alarm.name,
        "level": word(pb.AlarmLevel, alarm.level, "ALARM_LEVEL_"),
        "meaning": alarm.meaning,
        "message": alarm.message,
        "cluster": alarm.cluster,
        "host": alarm.host,
        "vm": alarm.vm,
        "object": alarm.object,
        "acknowledged_by": alarm.acknowledged_by,
        "raised": round(alarm.raised_s, 3),
        "cleared": round(alarm.cleared_s, 3) if alarm.HasField("cleared_s") else None,
        "acknowledged": (
            round(alarm.acknowledged_s, 3) if alarm.HasField("acknowledged_s") else None
        ),
    }
