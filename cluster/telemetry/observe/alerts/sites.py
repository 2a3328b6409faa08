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
            "If its site failed now, you would lose more data than the interval allows. The other "
            "site is not responding, or the site link can't keep up with the VMs' writes.",
            lasting=times.settled,
        ),
        Alert(
            "FusionSiteSilent",
            AlertSeverity.WARNING,
            f"fusion_site_peer_up{{{matcher}}} == 0",
            "Site {{ $labels.site }} is not responding",
            "The site is lost, or the site link is down. No group fails over until an operator "
            "requests it.",
            lasting=times.settled,
        ),
        Alert(
            "FusionSiteOvertaken",
            AlertSeverity.WARNING,
            f'fusion_site_group_role{{{matcher},state="overtaken"}} == 1',
            "The other site has taken over group {{ $labels.group }}",
            "It took over while this site was not responding, so it doesn't have the data that "
            "the VMs wrote here after the last copy.",
            lasting=times.settled,
        ),
    )
