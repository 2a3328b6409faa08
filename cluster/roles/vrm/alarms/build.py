"""Construction of alarms."""

from __future__ import annotations

from cluster.roles.vrm.alarms import alarm_metrics, quorum_metrics
from cluster.roles.vrm.alarms.alarm_log import AlarmLog
from cluster.roles.vrm.alarms.event_follower import EventFollower
from cluster.roles.vrm.alarms.scan import ThresholdScan
from cluster.roles.vrm.alarms.service import AlarmsService
from cluster.roles.vrm.alarms.threshold_table import ThresholdTable
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.tasks.events import Severity


def build(core: Core) -> ThresholdScan:
    """Follow all events from now on; return the search for figures beyond their limits."""
    log, thresholds = AlarmLog(core.store, core.clock), ThresholdTable(core.store)
    follower = EventFollower(core, log)
    if not log.revision and core.events.any_except(Severity.INFO):
        with core.store.transaction():  # an earlier version stored events alone
            for event in core.events.all():
                follower.apply(event)
    core.published.serve(AlarmsService(log, thresholds))
    alarm_metrics.publish(core, log)
    quorum_metrics.publish(core, log)
    core.published.show(log)
    return ThresholdScan(core, log, thresholds)
