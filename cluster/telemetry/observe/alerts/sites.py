"""Alerts about the second site."""

from __future__ import annotations

from cluster.telemetry.observe.alerts.alert import Alert, AlertSeverity
from cluster.telemetry.observe.timing import RuleTimes


def site_alerts(matcher: str, times: RuleTimes) -> tuple[Alert, ...]:
    """Return the alerts of disaster recovery, which copies groups of VMs to a second site."""
    return (
        Alert(
            "FusionSiteCopyLate",
            AlertSeverity.WARNING,
            f"fusion_site_copy_late{{{matcher}}} == 1",
            "The last copy of group {{ $labels.group }} is older than its interval",
            "The loss of its site would cost more data than the interval promises. The other site "
            "does not respond, or the link is too slow for what the VMs write.",
            lasting=times.settled,
        ),
        Alert(
            "FusionSiteSilent",
            AlertSeverity.WARNING,
            f"fusion_site_peer_up{{{matcher}}} == 0",
            "The site {{ $labels.site }} does not answer",
            "It is lost, or the link to it is cut. No group fails over until an operator requests "
            "that.",
            lasting=times.settled,
        ),
        Alert(
            "FusionSiteOvertaken",
            AlertSeverity.WARNING,
            f'fusion_site_group_role{{{matcher},state="overtaken"}} == 1',
            "The other site has taken group {{ $labels.group }} over",
            "It took over while this site did not respond, and lacks the data that the VMs wrote "
            "here after their last copy.",
            lasting=times.settled,
        ),
    )
