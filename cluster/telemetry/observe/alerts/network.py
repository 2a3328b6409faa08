"""Alerts about the distributed switch."""

from __future__ import annotations

from cluster.telemetry.observe.alerts.alert import Alert, AlertSeverity
from cluster.telemetry.observe.timing import RuleTimes, over_window

#: Use of an uplink from which on transfers wait for each other.
UPLINK_FULL = 0.95


def network_alerts(matcher: str, times: RuleTimes) -> tuple[Alert, ...]:
    refused = f'fusion_port_refused_requests_total{{{matcher},reason="security-rule"}}'
    # Compression takes all cores that it can get, so an ordinary migration fills Dom0.
    only_compression_fills_it = (
        f"fusion_host_dom0_demand_cores{{{matcher}}}"
        f" - fusion_host_dom0_compression_cores{{{matcher}}}"
        f" < fusion_host_dom0_capacity_cores{{{matcher}}}"
    )
    return (
        Alert(
            "FusionUplinkDown",
            AlertSeverity.WARNING,
            f"fusion_uplink_up{{{matcher}}} == 0",
            "Uplink {{ $labels.nic }} on {{ $labels.host }} is down",
            "Its ports are using the host's other uplinks. If none are left, the host's VMs can "
            "only reach each other. 'fusion net trace client VM --port N' shows whether a VM is "
            "affected.",
            lasting=times.settled,
        ),
        Alert(
            "FusionUplinkFull",
            AlertSeverity.WARNING,
            f"uplink:fusion_utilisation:ratio{{{matcher}}} > {UPLINK_FULL}",
            "Uplink {{ $labels.nic }} on {{ $labels.host }} is at {{ $value | humanizePercentage "
            "}} of its capacity",
            "Its ports are competing for bandwidth. 'fusion net top' shows the busiest ones; "
            "limit them, or migrate VMs.",
            lasting=times.settled,
        ),
        Alert(
            "FusionDom0Full",
            AlertSeverity.WARNING,
            f"host:fusion_dom0_utilisation:ratio{{{matcher}}} >= 1"
            f" unless on (host) ({only_compression_fills_it})",
            "Dom0 on {{ $labels.host }} is saturated",
            "Switching and I/O need more cores than Dom0 has, so both are slow. Migrate busy VMs, "
            "or use NICs that put less load on Dom0.",
            lasting=times.settled,
        ),
        Alert(
            "FusionNetworkOutdated",
            AlertSeverity.WARNING,
            "max by (datacenter, cluster, host)"
            f" (fusion_host_network_revision{{{matcher}}}) < on (datacenter) group_left ()"
            f" max by (datacenter) (fusion_host_network_latest_revision{{{matcher}}})",
            "{{ $labels.host }} has an outdated network configuration",
            "It is still forwarding and filtering with revision {{ $value }}. It will receive the "
            "changes once it reconnects to the VRM.",
            lasting=times.settled,
        ),
        Alert(
            "FusionRequestsBlocked",
            AlertSeverity.WARNING,
            # A host has the counter from the arrival of a VM on, with 0.
            f"{over_window('increase', refused, times.window)} > 0",
            "Security rules are blocking requests to {{ $labels.vm_name }}",
            '{{ $value | printf "%.0f" }} recent requests to port {{ $labels.port }} were '
            "refused. If they should be allowed, 'fusion net trace client {{ $labels.vm_name }} "
            "--port N' shows which rule blocks them.",
        ),
    )
