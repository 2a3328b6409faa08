"""Metrics of lost quorums and of resets by the watchdog, from their alarms and events."""

from __future__ import annotations

from cluster.roles.vrm.alarms.alarm_log import AlarmLog
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.tasks.events import Event


def publish(core: Core, log: AlarmLog) -> None:
    """Declare both metrics. A reset has an instant, since its alarm may end between two scrapes."""
    resets_s: dict[tuple[str, str], float] = {}

    def note_reset(event: Event) -> None:
        resets_s[event.cluster, event.host] = event.time_s

    def without_quorum() -> dict[tuple[str, str], int]:
        records = (*log.all_active(), *log.returning.values())
        return {(each.cluster, each.host): 1 for each in records if each.name == "host.no-quorum"}

    core.events.follow_kind("host.watchdog-reset", note_reset)
    text = "1 for a host that has lost cluster quorum, until it rejoins"
    core.published.gauge("fusion_vrm_host_no_quorum", text, without_quorum, "cluster", "host")
    text = "Time of a host's last watchdog reset (emulated seconds since launch)"
    core.published.gauge("fusion_vrm_host_reset_seconds", text, lambda: resets_s, "cluster", "host")
