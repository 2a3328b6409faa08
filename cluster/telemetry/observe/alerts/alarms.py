"""Alerts for the VRM's alarms. Each lasting alarm has exactly one.

Some alarms have a rule of their own, which often works without the VRM. ``FusionAlarm`` covers all
others, so a new alarm needs nothing here.
"""

from __future__ import annotations

from cluster.telemetry.observe.alerts.alert import Alert, AlertSeverity
from cluster.telemetry.observe.alerts.causes import GENERIC_ALERT, queried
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


def alarm_alert(matcher: str, times: RuleTimes) -> Alert:
    """Return the alert of all alarms that have no rule of their own."""
    covered = "|".join(OWN_ALERTS).replace(".", "[.]")
    raised = f'fusion_vrm_alarm_raised_seconds{{{matcher},alarm!~"{covered}"'
    # The level of an alarm and the host of a VM can change, which would restart the alert.
    of_vms = f'count by (datacenter, cluster, alarm, object, vm_name) ({raised},vm_name!=""}})'
    of_others = f'count by (datacenter, cluster, alarm, object, host) ({raised},vm_name=""}})'
    own = queried(
        f"fusion_vrm_alarm_raised_seconds{{{matcher},alarm=%q,object=%q}}", "alarm", "object"
    )
    meaning = "{{ with " + own + " }}{{ with (first .).Labels.meaning }}: {{ . }}{{ end }}{{ end }}"
    return Alert(
        GENERIC_ALERT,
        AlertSeverity.WARNING,
        f"{of_vms} or {of_others}",
        "Alarm {{ $labels.alarm }} on {{ or $labels.object $labels.datacenter }}" + meaning,
        "'fusion alarm list --name {{ $labels.alarm }}' has the details. The alert ends when the "
        "alarm is cleared.",
        lasting=times.settled,
    )
