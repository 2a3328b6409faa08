"""Alerts about DRS."""

from __future__ import annotations

from cluster.telemetry.observe.alerts.alert import Alert, AlertSeverity
from cluster.telemetry.observe.timing import RuleTimes


def balancing_alerts(matcher: str, times: RuleTimes) -> tuple[Alert, ...]:
    return (
        Alert(
            "FusionClusterUnbalanced",
            AlertSeverity.WARNING,
            f"fusion_vrm_balancing_unbalanced{{{matcher}}} == 1",
            "Cluster {{ $labels.cluster }} is unbalanced, and DRS can't fix it",
            "DRS has found no useful migration for several plans in a row: the VMs are too large "
            "or can't be moved, rules forbid it, or migrating would cost more than it gains. Run "
            "'fusion drs show {{ $labels.cluster }}' for the reason.",
        ),
        Alert(
            "FusionRecommendationsWaiting",
            AlertSeverity.INFO,
            f'fusion_vrm_recommendations{{{matcher},state="open"}} > 0',
            "DRS recommendations for cluster {{ $labels.cluster }} are waiting for approval",
            "DRS is in manual mode for some or all VMs. Review the recommendations with 'fusion "
            "drs recommendations', and apply them with 'fusion drs apply --all'.",
            lasting=times.ignored,
        ),
    )
