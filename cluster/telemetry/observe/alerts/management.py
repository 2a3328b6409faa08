"""Alerts about the VRM, and about pairs of an active and a standby node."""

from __future__ import annotations

from cluster.telemetry.observe.alerts.alert import Alert, AlertSeverity, news_period
from cluster.telemetry.observe.last_known import LastKnown
from cluster.telemetry.observe.timing import PAST_EDGE, RuleTimes
from fusion.health.verdict import TAKEOVER_S


def vrm_alerts(datacenter: str, times: RuleTimes, past: LastKnown) -> tuple[Alert, ...]:
    matcher = f'datacenter="{datacenter}"'
    clock = f"fusion_vrm_clock_seconds{{{matcher}}}"
    # A takeover by the standby VRM lasts for one or two scrapes, so that chance would decide about
    # the alert. A standby can take over if it reaches the witness.
    standby_takes_over = (
        f'fusion_node_witness_away{{{matcher},pair="vrm"}} == 0'
        f" and on () last_over_time({clock}[{times.window}])"
    )
    started = f"fusion_vrm_started_seconds{{{matcher}}}"
    took_over = f'scalar(max(fusion_node_last_takeover_seconds{{{matcher},pair="vrm"}}))'
    started_by_takeover = f"abs({started} - {took_over}) <= {TAKEOVER_S:g}"
    first_scrape = f"scalar(min(min_over_time(fusion_time_seconds{{{matcher}}}[1d{PAST_EDGE}])))"
    started_by_resume = f"{started} <= {first_scrape} + {times.heartbeat}"
    not_in_use = (
        f'fusion_vrm_host_state{{{matcher},state=~"powered-off|booting"}}'
        f" or fusion_vrm_host_out_of_service{{{matcher}}} == 1"
    )
    return (
        Alert(
            "FusionVrmDown",
            AlertSeverity.CRITICAL,
            f"absent({clock}) and on () {past.vrm_is_due} unless on () ({standby_takes_over})",
            "The VRM in {{ $labels.datacenter }} is not responding to scrapes",
            "VMs can't be placed, migrated or restarted until the VRM is back.",
            lasting=times.settled,
            gaps=(),  # Prometheus itself observes it
        ),
        Alert(
            "FusionManagementDown",
            AlertSeverity.CRITICAL,
            f"max by (datacenter) (fusion_vrm_management_down{{{matcher}}}) == 1",
            "Management is down in {{ $labels.datacenter }}",
            "Changes are refused, and DRS and schedules are suspended. 'fusion alarm list' shows "
            "the reason, and whether HA is also on hold.",
            lasting=times.settled,
        ),
        Alert(
            "FusionVrmRestarted",
            AlertSeverity.WARNING,
            f"{clock} - {started}"
            f" < {news_period(matcher, times)} and fusion_vrm_generation{{{matcher}}} > 1"
            f" unless on () ({started_by_takeover}) unless on () ({started_by_resume})",
            "The VRM in {{ $labels.datacenter }} has restarted",
            "It is resuming operations from its store. Check its logs for the reason for the "
            "restart.",
        ),
        Alert(
            "FusionProcessDown",
            AlertSeverity.WARNING,
            # Service discovery drops a host that is switched off only some scrapes later.
            f'up{{job="fusion-{datacenter}"}} == 0 unless on (process)'
            f' label_replace({not_in_use}, "process", "$1", "host", "(.*)")',
            "{{ $labels.process }} is not responding to scrapes",
            "The process (role {{ $labels.role }}) is dead, hung, or cut off from Prometheus.",
            lasting=times.settled,
        ),
    )


def pair_alerts(matcher: str, times: RuleTimes, past: LastKnown) -> tuple[Alert, ...]:
    """Return the alerts of *pairs*: a VRM or an array with an active and a standby node.

    A third party, the *witness*, decides which node is active.
    """
    node_is_unreported = f"unless on (node) fusion_node_disk_failed{{{matcher}}}"
    last_takeover = f'fusion_node_last_takeover_seconds{{{matcher},kind="unplanned"}}'
    return (
        Alert(
            "FusionNoStandby",
            AlertSeverity.WARNING,
            f'max by (datacenter, pair) (fusion_node_state{{{matcher},state="paired"}}) == 0',
            "{{ $labels.pair }} has no standby",
            "Only the active node has the current data, so there is no redundancy. The other node "
            "is dead, cut off or too slow; it will rejoin automatically when it recovers.",
            lasting=times.settled,
        ),
        Alert(
            "FusionWitnessAway",
            AlertSeverity.WARNING,
            f"max by (datacenter, pair) (fusion_node_witness_away{{{matcher}}}) == 1",
            "{{ $labels.pair }} can't reach the witness",
            "Roles cannot change: the standby cannot take over, and the active node will stop if "
            "it loses the standby. Check the witness (arbiter) and the management network.",
            lasting=times.settled,
        ),
        Alert(
            "FusionStandbyLags",
            AlertSeverity.WARNING,
            f"max by (datacenter, pair) (fusion_node_lag_seconds{{{matcher}}}) > {times.late}",
            "The {{ $labels.pair }} standby is lagging by {{ $value | humanizeDuration }}",
            "Responses are waiting for the standby. After half of the pair's lease, the active "
            "node continues alone, unless it can't reach the witness either.",
            lasting=times.settled,
        ),
        Alert(
            "FusionTakeover",
            AlertSeverity.WARNING,
            f"max by (datacenter) (fusion_vrm_clock_seconds{{{matcher}}}) - on (datacenter)"
            f" group_right () max by (datacenter, pair) ({last_takeover})"
            f" < {news_period(matcher, times)}",
            "The {{ $labels.pair }} standby has taken over",
            "The previously active node stopped responding. No acknowledged data was lost.",
        ),
        Alert(
            "FusionNodeDiskFailed",
            AlertSeverity.CRITICAL,
            f"max by (datacenter, pair, node) (fusion_node_disk_failed{{{matcher}}}) == 1",
            "{{ $labels.node }} cannot write to its disk",
            "It can't act as the active node or the standby. Free up space on its machine, and "
            "the node will rejoin automatically.",
            lasting=times.settled,
            gaps=(f"{node_is_unreported} {past.without('vrm|standby|array')}",),
        ),
    )
