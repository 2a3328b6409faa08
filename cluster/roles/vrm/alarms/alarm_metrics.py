"""Metrics of the active alarms, from which Prometheus makes alerts."""

from __future__ import annotations

from cluster.roles.vrm.alarms.alarm_log import AlarmLog, AlarmRecord
from cluster.roles.vrm.core import Core
from fusion.availability.alarms import ALARMS

_LABELS = ("alarm", "level", "object", "vm_name", "host", "cluster", "meaning")


def publish(core: Core, log: AlarmLog) -> None:
    """Declare the number of active alarms, and a series for each of them."""

    def raised_s() -> dict[tuple[str, ...], float]:
        return {_labels_of(record): record.raised_s for record in log.all_active()}

    core.published.gauge("fusion_vrm_alarms", "Active alarms by level", log.totals, "level")
    text = "Start time of each active alarm (emulated seconds since launch)"
    core.published.gauge("fusion_vrm_alarm_raised_seconds", text, raised_s, *_LABELS)


def _labels_of(record: AlarmRecord) -> tuple[str, ...]:
    # The alarm of a volume also has the VM of that volume.
    is_about_vm = record.object == record.vm_id
    name = record.vm if is_about_vm else record.object
    meaning = ALARMS[record.name].meaning if record.name in ALARMS else ""
    level = record.level.name.lower()
    return record.name, level, name, record.vm, record.host, record.cluster, meaning
