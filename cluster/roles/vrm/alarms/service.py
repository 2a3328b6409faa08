"""Service for alarms and their thresholds."""

from __future__ import annotations

from collections.abc import AsyncIterator, Sequence
from typing import Any

from cluster.roles.vrm.alarms.alarm_log import AlarmFilter, AlarmLog, AlarmRecord
from cluster.roles.vrm.alarms.threshold_table import ThresholdTable
from cluster.rpc.errors import streaming, unary
from cluster.rpc.v1 import alarms_pb2 as pb
from cluster.rpc.v1 import alarms_pb2_grpc
from fusion.availability.alarm_rules.thresholds import Threshold
from fusion.availability.alarms import ALARMS

_ACTIVE = {pb.ALARM_STATUS_ACTIVE: True, pb.ALARM_STATUS_CLEARED: False}
_LIMITS = "critical", "major", "minor", "warning"


class AlarmsService(alarms_pb2_grpc.AlarmsServicer):
    """Lists and changes alarms, and the thresholds of measured ones."""

    def __init__(self, log: AlarmLog, thresholds: ThresholdTable) -> None:
        self._log = log
        self._thresholds = thresholds

    @unary
    async def ListAlarms(self, request: pb.ListAlarmsQuery) -> pb.ListAlarmsAnswer:
        if request.serials:
            found, total = self._log.find(request.serials), len(set(request.serials))
        else:
            found, total = self._log.select(
                AlarmFilter(
                    _ACTIVE.get(request.status), request.levels, request.name, request.about
                ),
                request.offset,
                request.limit,
            )
        return pb.ListAlarmsAnswer(
            alarms=map(_message, found), total=total, revision=self._log.revision
        )

    @unary
    async def AcknowledgeAlarms(self, request: pb.AlarmsOrder) -> pb.AlarmsAnswer:
        found = self._log.acknowledge(self._chosen(request), request.by)
        return pb.AlarmsAnswer(alarms=map(_message, found))

    @unary
    async def ClearAlarms(self, request: pb.AlarmsOrder) -> pb.AlarmsAnswer:
        found = self._log.clear_all(self._chosen(request), request.by)
        return pb.AlarmsAnswer(alarms=map(_message, found))

    def _chosen(self, order: pb.AlarmsOrder) -> Sequence[int]:
        return self._log.serials() if order.all else order.serials

    @streaming
    async def WatchAlarms(
        self, request: pb.WatchAlarmsRequest, context: Any
    ) -> AsyncIterator[pb.Alarm]:
        after = self._log.revision if request.only_new else min(request.after, self._log.revision)
        async for record in self._log.watch(after):
            yield _message(record)

    @unary
    async def ListThresholds(self, request: pb.ListThresholdsQuery) -> pb.ListThresholdsAnswer:
        found = self._thresholds.all()
        return pb.ListThresholdsAnswer(
            thresholds=[_threshold_message(name, each) for name, each in found.items()]
        )

    @unary
    async def SetThreshold(self, request: pb.AlarmThreshold) -> pb.AlarmThreshold:
        limits = {
            field.name: limit for field, limit in request.ListFields() if field.name in _LIMITS
        }
        threshold = Threshold(**limits, offset=request.offset)
        self._thresholds.set(request.name, threshold)
        return _threshold_message(request.name, threshold)


def _message(record: AlarmRecord) -> pb.Alarm:
    alarm = ALARMS.get(record.name)  # none, if a later version stored it
    return pb.Alarm(
        serial=record.serial,
        name=record.name,
        number=alarm.number if alarm else "",
        level=pb.AlarmLevel.ValueType(record.level),
        object_class=pb.AlarmClass.ValueType(alarm.object_class if alarm else 0),
        meaning=alarm.meaning if alarm else "",
        message=record.message,
        cluster=record.cluster,
        host=record.host,
        vm_id=record.vm_id,
        vm=record.vm,
        object=record.object if not (record.vm_id or record.host or record.cluster) else "",
        raised_s=record.raised_s,
        updated_s=record.updated_s,
        cleared_s=record.cleared_s,
        cleared_by=record.cleared_by,
        acknowledged_s=record.acknowledged_s,
        acknowledged_by=record.acknowledged_by,
        times=record.times,
        revision=record.revision,
    )


def _threshold_message(name: str, threshold: Threshold) -> pb.AlarmThreshold:
    limits = {level.name.lower(): limit for level, limit in threshold.limits()}
    meaning = ALARMS[name].meaning
    return pb.AlarmThreshold(name=name, offset=threshold.offset, meaning=meaning, **limits)
