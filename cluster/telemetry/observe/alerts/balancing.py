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
            "Cluster {{ $labels.cluster }} is unbalanced, and balancing does not help",
            "No move has helped for several plans in a row: VMs are too large or not to be moved, "
            "rules forbid it, or moves would cost more than they gain. 'fusion drs show "
            "{{ $labels.cluster }}' has the reason.",
        ),
        Alert(
            "FusionRecommendationsWaiting",
            AlertSeverity.INFO,
            f'fusion_vrm_recommendations{{{matcher},state="open"}} > 0',
            "Recommendations for cluster {{ $labels.cluster }} wait for an operator",
            "Its automation is manual, for all VMs or some. See 'fusion drs recommendations', and "
            "apply them with 'fusion drs apply --all'.",
            lasting=times.ignored,
        ),
    )
