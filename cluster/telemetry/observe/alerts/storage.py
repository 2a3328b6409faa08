"""Alerts about storage."""

from __future__ import annotations

from cluster.telemetry.observe.alerts.alert import Alert, AlertSeverity, active_alarm, slow_limit_s
from cluster.telemetry.observe.alerts.causes import missing_hosts, outage_cause
from cluster.telemetry.observe.last_known import LastKnown
from cluster.telemetry.observe.queries import relabelled
from cluster.telemetry.observe.timing import RuleTimes
from fusion.storage.conditions import FULL, NEARLY_FULL, OVERLOADED


def storage_alerts(matcher: str, times: RuleTimes, past: LastKnown) -> tuple[Alert, ...]:
    """Return the alerts of arrays, datastores and guest clusters.

    A *pool* is a datastore with copies on the disks of several hosts. A *guest cluster* is a group
    of VMs that serve from one shared volume.
    """
    used = f"datastore:fusion_space_utilisation:ratio{{{matcher}}}"
    fill_summary = (
        "Datastore {{ $labels.datastore }} on {{ $labels.array }} is "
        "{{ $value | humanizePercentage }} full"
    )
    # The VRM has no condition of a pool whose process is cut off from it, or down.
    lacks_condition = f"unless on (datastore) fusion_datastore_condition{{{matcher}}}"
    pool_is_cut_off = (
        f"{lacks_condition} and on (datastore) fusion_datastore_capacity_bytes{{{matcher}}}"
    )
    pool_is_down = f"{lacks_condition} {past.without('array')}"
    pool_gaps = (past.without_vrm, pool_is_cut_off, pool_is_down)
    still_lacks_a_host = f"and on (datastore) fusion_datastore_missing_host{{{matcher}}}"
    blocked = active_alarm("datastore.blocked", matcher)
    has_blocked_alarm = relabelled(f"{blocked} >= bool 0", "datastore", "${1}", "object", "(.*)")
    # A VRM that has restarted takes a guest cluster without active members for one that forms.
    still_inactive = (
        f'and on (guest_cluster) fusion_guest_cluster_members{{{matcher},state="active"}} == 0'
    )
    return (
        Alert(
            "FusionDatastoreNearlyFull",
            AlertSeverity.WARNING,
            f"{used} > {NEARLY_FULL} and {used} <= {FULL}",
            fill_summary,
            "Thin volumes grow as guests write. Delete volumes, or create new ones elsewhere.",
            lasting=times.settled,
        ),
        Alert(
            "FusionDatastoreFull",
            AlertSeverity.CRITICAL,
            f"{used} > {FULL}",
            fill_summary,
            "Guest writes are about to fail, because thin volumes can no longer grow.",
            lasting=times.settled,
            gaps=(),  # arrays report their space themselves
        ),
        Alert(
            "FusionVolumesUnserved",
            AlertSeverity.CRITICAL,
            f"max by (datacenter, datastore) (fusion_datastore_unserved_vms{{{matcher}}} > 0"
            f' or fusion_datastore_condition{{{matcher}, condition="lost"}} == 1'
            f" or {has_blocked_alarm})",
            "Datastore {{ $labels.datastore }} has blocked or lost volumes",
            "Some hosts that hold its disks are missing. 'fusion datastore list' shows which "
            "ones, and whether a rebuild will help.",
            lasting=times.settled,
            gaps=pool_gaps,
            cause=missing_hosts(matcher),
        ),
        Alert(
            "FusionPoolDegraded",
            AlertSeverity.WARNING,
            "max by (datacenter, datastore, condition)"
            f' (fusion_datastore_condition{{{matcher}, condition="degraded"}}) == 1',
            "Pool {{ $labels.datastore }} is missing a host's copies",
            "Another failure could block its VMs. 'fusion datastore list' shows the rebuild "
            "progress.",
            lasting=times.settled,
            gaps=(*pool_gaps, still_lacks_a_host),
            cause=missing_hosts(matcher),
        ),
        Alert(
            "FusionArrayOverloaded",
            AlertSeverity.WARNING,
            f"array:fusion_guest_service:ratio{{{matcher}}} < {OVERLOADED}",
            "Array {{ $labels.array }} is overloaded",
            "Guests are getting {{ $value | humanizePercentage }} of the IOPS they demand, so "
            "they boot and run more slowly. Start fewer VMs at a time, limit the busiest volumes, "
            "or use another array.",
            lasting=times.settled,
        ),
        Alert(
            "FusionGuestClusterDown",
            AlertSeverity.CRITICAL,
            "sum by (datacenter, guest_cluster)"
            f' (fusion_guest_cluster_members{{{matcher},state=~"active|unknown"}}) == 0'
            f" unless on (guest_cluster) fusion_guest_cluster_forming{{{matcher}}} == 1",
            "Guest cluster {{ $labels.guest_cluster }} has no active member",
            "Its clients are getting no response. 'fusion guest-cluster list' shows each member's "
            "role.",
            lasting=times.settled,
            gaps=(past.without_vrm, still_inactive),
            cause=outage_cause("vm", "guest_cluster", matcher),
        ),
        Alert(
            "FusionGuestClusterNoWrites",
            AlertSeverity.CRITICAL,
            "max by (datacenter, guest_cluster)"
            f" (fusion_guest_cluster_no_writes{{{matcher}}}) == 1",
            "Guest cluster {{ $labels.guest_cluster }} is not accepting writes",
            "Its volume or datastore is full, or its array is not responding. Run 'fusion alarm "
            "list' for the reason.",
            lasting=times.settled,
            cause=outage_cause("vm", "guest_cluster", matcher),
        ),
    )


def path_alerts(matcher: str, times: RuleTimes, past: LastKnown) -> tuple[Alert, ...]:
    """Return the alerts of the paths between hosts and arrays, which need no VRM.

    If the array itself seems to be at fault, it is named once. Otherwise each host is named.
    """
    known = f"fusion_host_storage_known{{{matcher}}}"

    def hosts_named(paths: str, unless_array: str) -> str:
        each = f"count by (datacenter, cluster, host, array) ({paths})"
        return f"{each} unless on (array) ({unless_array})"

    cut = f"fusion_host_storage_unreachable{{{matcher}}}"
    cut_for_all = f"count by (datacenter, array) ({cut}) >= scalar(count({known}))"
    # Packet loss slows other hosts down at each moment, so the last window and a majority count.
    slow = (
        f"max_over_time(fusion_host_storage_slow_seconds{{{matcher}}}[{times.window}])"
        f" > {slow_limit_s(matcher, times)} and on (host) {known}"
    )
    slow_for_most = f"count by (datacenter, array) ({slow}) > scalar(count({known})) / 2"
    return (
        Alert(
            "FusionArrayUnreachable",
            AlertSeverity.CRITICAL,
            f"{cut_for_all} and on () {past.vrm_is_due}",
            "No host can reach storage {{ $labels.array }}",
            "The array or pool is down, or its network is cut. VMs with disks there are waiting "
            "for it.",
            lasting=times.settled,
            gaps=(f"unless on () {known}",),
        ),
        Alert(
            "FusionHostStorageLost",
            AlertSeverity.CRITICAL,
            f"{hosts_named(cut, cut_for_all)} and on () {past.vrm_is_due}",
            "Host {{ $labels.host }} cannot reach storage {{ $labels.array }}",
            "Its VMs with disks there are waiting for it. Check the host's storage network.",
            lasting=times.settled,
            gaps=(),  # hosts report their paths themselves
        ),
        Alert(
            "FusionStorageSlow",
            AlertSeverity.WARNING,
            f"{slow_for_most} or {hosts_named(slow, slow_for_most)}",
            "Storage {{ $labels.array }} is responding slowly to "
            '{{ or $labels.host "most hosts" }}',
            "The link is slow, losing packets, or flapping. VM disk writes are also delayed. "
            "Check the storage network.",
            lasting=times.settled,
        ),
    )
