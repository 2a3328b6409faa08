"""Alerts about single VMs, except for their outages."""

from __future__ import annotations

from cluster.telemetry.observe.alerts.alert import Alert, AlertSeverity, active_alarm, news_period
from cluster.telemetry.observe.alerts.causes import link_faults, outage_cause
from cluster.telemetry.observe.timing import RuleTimes

#: Multiple of the wanted interval beyond which the checkpoints of a fault-tolerant VM are late.
_LATE_CHECKPOINTS = 1.5

#: Time in which a fault-tolerant VM usually gets a new standby.
_NEW_STANDBY_S = "60"

#: Rounds of pages after which a migration should have nearly converged.
_CONVERGING_ROUNDS = 3


def vm_alerts(matcher: str, times: RuleTimes) -> tuple[Alert, ...]:
    sending_rate = f"fusion_vrm_migration_rate_bytes_per_second{{{matcher}}}"
    return (
        Alert(
            "FusionVmRestarted",
            AlertSeverity.WARNING,
            f"fusion_vrm_clock_seconds{{{matcher}}} - on (datacenter) group_right ()"
            f" fusion_vrm_vm_restarted_seconds{{{matcher}}} < {news_period(matcher, times)}",
            "{{ $labels.vm_name }} was restarted on {{ $labels.host }}",
            "HA restarted it after a failure ({{ $labels.cause }}). See 'fusion client list' for "
            "the effect on clients.",
            cause=outage_cause("vm", "vm_name", matcher),
        ),
        Alert(
            "FusionGuestFaulty",
            AlertSeverity.WARNING,
            # A guest that only waits for other VMs needs no reboot.
            f'fusion_vm_guest_fault{{{matcher},fault!="awaits_needs"}} == 1',
            "The guest OS on {{ $labels.vm_name }} is not working ({{ $labels.fault }})",
            "{{ $labels.host }} won't restart it. Reboot the VM. To have it restarted "
            "automatically after a hang or a crash, run 'fusion vm set {{ $labels.vm_name }} "
            "--on-guest-fault restart'.",
            lasting=times.settled,
        ),
        Alert(
            "FusionMigrationNotConverging",
            AlertSeverity.WARNING,
            f"fusion_vrm_migration_dirty_bytes_per_second{{{matcher}}} >= {sending_rate}"
            f" and {sending_rate} > 0"
            f" and fusion_vrm_migration_round{{{matcher}}} >= {_CONVERGING_ROUNDS}",
            "The migration of {{ $labels.vm_name }} is not converging",
            "The guest is dirtying memory as fast as {{ $labels.source }} can send it, even at "
            "the maximum throttle its cluster allows. Cancel the migration, or retry at a lower "
            "load.",
            lasting=times.settled,
        ),
        Alert(
            "FusionVmUnprotected",
            AlertSeverity.WARNING,
            f"fusion_vrm_vm_protected{{{matcher}}} == 0",
            "{{ $labels.vm_name }} has no standby",
            "If its host dies, the VM will lose its memory state. No suitable host has room, or "
            "the copy is not complete. Run 'fusion ft list' for the reason.",
            lasting=_NEW_STANDBY_S,
            cause=link_faults(matcher),
        ),
        Alert(
            "FusionCheckpointsLate",
            AlertSeverity.WARNING,
            f"fusion_vrm_pair_interval_seconds{{{matcher}}}"
            f" > {_LATE_CHECKPOINTS} * fusion_vrm_pair_wanted_interval_seconds{{{matcher}}}",
            "FT checkpoints for {{ $labels.vm_name }} are less frequent than configured",
            "The actual interval is {{ $value | humanizeDuration }}. The guest is dirtying memory "
            "faster than the migration network can carry it, so responses are delayed. Allow a "
            "longer interval, or turn off FT for the VM.",
            lasting=times.settled,
        ),
        Alert(
            "FusionHibernationPlanLate",
            AlertSeverity.WARNING,
            f"fusion_vrm_vms_due{{{matcher}}} > 0"
            f" and on () {active_alarm('vm.hibernation-plan', matcher)}",
            "VMs are overdue to {{ $labels.action }} as scheduled",
            "Their hosts or arrays are not responding, or no host has room. See the "
            "'vm.hibernation-plan' events for an affected VM and the reason.",
            lasting=times.settled,
        ),
    )
