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
            "Uplink {{ $labels.nic }} of {{ $labels.host }} is down",
            "Its ports use the other uplinks of the host. Without any, its VMs reach only each "
            "other. 'fusion net trace client VM --port N' shows which VMs are affected.",
            lasting=times.settled,
        ),
        Alert(
            "FusionUplinkFull",
            AlertSeverity.WARNING,
            f"uplink:fusion_utilisation:ratio{{{matcher}}} > {UPLINK_FULL}",
            "Uplink {{ $labels.nic }} of {{ $labels.host }} is {{ $value | humanizePercentage }} "
            "full",
            "Its ports share the bandwidth, and slow each other down. 'fusion net top' has the "
            "busiest ones; limit them, or migrate VMs.",
            lasting=times.settled,
        ),
        Alert(
            "FusionDom0Full",
            AlertSeverity.WARNING,
            f"host:fusion_dom0_utilisation:ratio{{{matcher}}} >= 1"
            f" unless on (host) ({only_compression_fills_it})",
            "Dom0 of {{ $labels.host }} is full",
            "Switching and I/O need more cores than it has, so both are slow. "
            "Migrate busy VMs, or use NICs that need less of it.",
            lasting=times.settled,
        ),
        Alert(
            "FusionNetworkOutdated",
            AlertSeverity.WARNING,
            "max by (datacenter, cluster, host)"
            f" (fusion_host_network_revision{{{matcher}}}) < on (datacenter) group_left ()"
            f" max by (datacenter) (fusion_host_network_latest_revision{{{matcher}}})",
            "{{ $labels.host }} has an outdated network configuration",
            "It still forwards and filters by revision {{ $value }}. It receives the changes once "
            "it reaches the VRM again.",
            lasting=times.settled,
        ),
        Alert(
            "FusionRequestsBlocked",
            AlertSeverity.WARNING,
            # A host has the counter from the arrival of a VM on, with 0.
            f"{over_window('increase', refused, times.window)} > 0",
            "Security rules block requests to {{ $labels.vm_name }}",
            '{{ $value | printf "%.0f" }} requests to port {{ $labels.port }} were refused lately. '
            "If they should pass, 'fusion net trace client {{ $labels.vm_name }} --port N' names "
            "the rule.",
        ),
    )
