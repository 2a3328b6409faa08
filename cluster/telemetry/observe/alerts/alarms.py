"""Alerts for the VRM's alarms. Each lasting alarm has exactly one.

Some alarms have a rule of their own, which often works without the VRM. ``FusionAlarm`` covers all
others, so a new alarm needs nothing here.
"""

from __future__ import annotations

from collections.abc import Iterable

from cluster.telemetry.observe.alerts.alert import Alert, AlertSeverity
from cluster.telemetry.observe.alerts.causes import GENERIC_ALERT, link_faults, queried
from cluster.telemetry.observe.alerts.outages import down_vms
from cluster.telemetry.observe.last_known import LastKnown
from cluster.telemetry.observe.timing import RuleTimes

#: Alarms with rules of their own. Of two rules, only one fires for an object.
OWN_ALERTS = {
    "array.alone": ("FusionNoStandby",),
    "array.load": ("FusionArrayOverloaded",),
    "datastore.blocked": ("FusionVolumesUnserved",),
    "datastore.degraded": ("FusionPoolDegraded",),
    "datastore.lost": ("FusionVolumesUnserved",),
    "datastore.space": ("FusionDatastoreNearlyFull", "FusionDatastoreFull"),
    "drs.unbalanced": ("FusionClusterUnbalanced",),
    "guest-cluster.no-active": ("FusionGuestClusterDown",),
    "guest-cluster.no-writes": ("FusionGuestClusterNoWrites",),
    "host.dead": ("FusionHostDown",),
    "host.disconnected": ("FusionHostDown",),
    "host.faulty": ("FusionHostDown",),
    "host.isolated": ("FusionHostDown",),
    "host.no-quorum": ("FusionNoQuorum",),
    "host.storage-less": ("FusionHostStorageLost", "FusionArrayUnreachable"),
    "host.swapping": ("FusionHostSwapping",),
    "host.uplink": ("FusionUplinkDown",),
    "host.watchdog-reset": ("FusionWatchdogReset",),
    "service.down": ("FusionServiceDown",),
    "site.copy-late": ("FusionSiteCopyLate",),
    "site.overtaken": ("FusionSiteOvertaken",),
    "vm.failover.gave-up": ("FusionVmDown",),
    "vm.failover.waits": ("FusionVmDown",),
    "vm.guest-fault": ("FusionGuestFaulty",),
    "vm.halted": ("FusionVmDown",),
    "vm.held": ("FusionVmDown",),
    "vm.hibernation-plan": ("FusionHibernationPlanLate",),
    "vm.unprotected": ("FusionVmUnprotected",),
    "vrm.alone": ("FusionNoStandby",),
    "vrm.management-down": ("FusionManagementDown",),
    "witness.away": ("FusionWitnessAway",),
}


def alerts_of(alarm: str) -> tuple[str, ...]:
    """Return the names of the alerts of which one fires while ``alarm`` lasts."""
    return OWN_ALERTS.get(alarm, (GENERIC_ALERT,))


def alarm_alert(matcher: str, times: RuleTimes, past: LastKnown) -> Alert:
    """Return the alert of all alarms that have no rule of their own."""
    of_outages = [alarm for alarm, own in OWN_ALERTS.items() if own == ("FusionVmDown",)]
    raised = f"fusion_vrm_alarm_raised_seconds{{{matcher}"
    uncovered = f'{raised},alarm!~"{_any_of(OWN_ALERTS)}"'
    # Such an alarm can outlast the outage, or be about a VM whose outages nobody counts.
    without_outage = (
        f'{raised},alarm=~"{_any_of(of_outages)}"}} unless on (vm_name) {down_vms(matcher)}'
    )
    # The level of an alarm and the host of a VM can change, which would restart the alert.
    of_vms = (
        "count by (datacenter, cluster, alarm, object, vm_name)"
        f' ({uncovered},vm_name!=""}} or {without_outage})'
    )
    of_others = f'count by (datacenter, cluster, alarm, object, host) ({uncovered},vm_name=""}})'
    own = queried(
        f"fusion_vrm_alarm_raised_seconds{{{matcher},alarm=%q,object=%q}}", "alarm", "object"
    )
    meaning = "{{ with " + own + " }}{{ with (first .).Labels.meaning }}: {{ . }}{{ end }}{{ end }}"
    return Alert(
        GENERIC_ALERT,
        AlertSeverity.WARNING,
        f"{of_vms} or {of_others}",
        "Alarm {{ $labels.alarm }} on {{ or $labels.object $labels.datacenter }}" + meaning,
        "Run 'fusion alarm list --name {{ $labels.alarm }}' for details. The alert resolves when "
        "the alarm is cleared.",
        lasting=times.settled,
        gaps=(past.without_vrm,),
        cause='{{ if eq $labels.alarm "drs.failing" }}' + link_faults(matcher) + "{{ end }}",
    )


def _any_of(alarms: Iterable[str]) -> str:
    return "|".join(alarms).replace(".", "[.]")
