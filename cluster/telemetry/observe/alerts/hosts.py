"""Alerts about hosts and their clusters."""

from __future__ import annotations

from cluster.telemetry.observe.alerts.alert import Alert, AlertSeverity, active_alarm, news_period
from cluster.telemetry.observe.timing import RuleTimes, over_window
from fusion.settings.scheduler import LEAST_RUN_S

#: Time for which a cluster has to be at risk. The VRM calculates that only once a minute, so a
#: passing state, such as a host that is silent for seconds, is reported for that long.
_AT_RISK_S = "90"


def host_alerts(matcher: str, times: RuleTimes) -> tuple[Alert, ...]:
    speed = f"fusion_time_speed{{{matcher}}}[{times.window}]"
    time_has_crawled = f"min_over_time({speed}) <= 0.1 * max_over_time({speed})"
    heartbeat_age = f"host:fusion_heartbeat_age:seconds{{{matcher}}}"
    last_reset = f"fusion_vrm_host_reset_seconds{{{matcher}}}"
    return (
        Alert(
            "FusionHostDown",
            AlertSeverity.CRITICAL,
            "max by (datacenter, cluster, rack, host)"
            f' (fusion_vrm_host_state{{{matcher},state=~"disconnected|isolated|faulty"}}) == 1'
            f" unless on (host) fusion_vrm_host_out_of_service{{{matcher}}} == 1",
            "Host {{ $labels.host }} is dead or cut off",
            "The VRM is not receiving its heartbeats. 'fusion status' shows what its VMs are "
            "waiting for, and for how long.",
            lasting=times.settled,
        ),
        Alert(
            "FusionNoQuorum",
            AlertSeverity.CRITICAL,
            f"max by (datacenter, cluster, host) (fusion_vrm_host_no_quorum{{{matcher}}}) == 1",
            "Host {{ $labels.host }} has no quorum",
            "It can't reach a majority of the votes in cluster {{ $labels.cluster }}, so it "
            "doesn't accept VMs. If it has HA VMs, its watchdog will reset it. Repair the "
            "management network, or power on more hosts.",
            lasting=times.settled,
        ),
        Alert(
            "FusionWatchdogReset",
            AlertSeverity.WARNING,
            f"fusion_vrm_clock_seconds{{{matcher}}} - on (datacenter) group_right ()"
            f" {last_reset} < {news_period(matcher, times)}"
            f" or 0 * {last_reset} and on (host) {active_alarm('host.watchdog-reset', matcher)}",
            "Host {{ $labels.host }} was reset by its watchdog",
            "It lost quorum or hung, and all its VMs were stopped. HA VMs will restart on hosts "
            "that have quorum once their leases expire.",
        ),
        Alert(
            "FusionHeartbeatLate",
            AlertSeverity.WARNING,
            f"{over_window('avg_over_time', heartbeat_age, times.window)} > {times.late}"
            # While time stands still, each scrape has the same age, which outweighs all others.
            f" unless on (datacenter) {time_has_crawled}",
            "Heartbeats from {{ $labels.host }} are late",
            "The last heartbeat is {{ $value | humanizeDuration }} old on average, but the "
            f"interval is {times.heartbeat} s. The host or its management network is overloaded. "
            f"After {times.misses} missed heartbeats, the host is marked as not responding.",
            lasting=times.settled,
        ),
        Alert(
            "FusionHostLossNotTolerated",
            AlertSeverity.WARNING,
            f"max by (datacenter, cluster) (fusion_vrm_tolerates_host_loss{{{matcher}}}) == 0",
            "Cluster {{ $labels.cluster }} would not survive the loss of one of its hosts",
            "HA could not restart all HA VMs: the remaining hosts wouldn't have the capacity, the "
            "quorum or the VMs' disks, or a rule forbids it.",
            lasting=_AT_RISK_S,
        ),
        Alert(
            "FusionHostSwapping",
            AlertSeverity.WARNING,
            f'fusion_host_memory_reclaimed_bytes{{{matcher},mechanism="swapping"}} > 0',
            "Host {{ $labels.host }} is swapping VM memory",
            "The VMs need more memory than the host has, and are waiting for pages to be swapped "
            "in; see 'fusion host memory {{ $labels.host }}'. Migrate some VMs, or lower the "
            "cluster's overcommit ratio.",
            lasting=times.settled,
        ),
        Alert(
            "FusionRealtimeVmsWait",
            AlertSeverity.WARNING,
            f"fusion_host_realtime_wake_seconds{{{matcher}}} > {LEAST_RUN_S:g}",
            "Realtime VMs on {{ $labels.host }} are waiting for a CPU",
            "A vCPU waits {{ $value | humanizeDuration }} after waking. Its VM demands more than "
            "its share, or the host has fewer CPUs than realtime vCPUs. Migrate some VMs.",
            lasting=times.settled,
        ),
    )
