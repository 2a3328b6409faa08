"""Alerts about storage."""

from __future__ import annotations

from cluster.telemetry.observe.alerts.alert import Alert, AlertSeverity
from cluster.telemetry.observe.last_known import LastKnown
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
            "Writes of guests are about to fail: thin volumes can no longer grow.",
            lasting=times.settled,
            gaps=(),  # arrays report their space themselves
        ),
        Alert(
            "FusionVolumesUnserved",
            AlertSeverity.CRITICAL,
            f"max by (datacenter, datastore) (fusion_datastore_unserved_vms{{{matcher}}} > 0"
            f' or fusion_datastore_condition{{{matcher}, condition="lost"}} == 1)',
            "Datastore {{ $labels.datastore }} has volumes that wait or are lost",
            "Hosts with its disks are missing. 'fusion datastore list' names them, and says "
            "whether a rebuild will help.",
            lasting=times.settled,
            gaps=pool_gaps,
        ),
        Alert(
            "FusionPoolDegraded",
            AlertSeverity.WARNING,
            "max by (datacenter, datastore, condition)"
            f' (fusion_datastore_condition{{{matcher}, condition="degraded"}}) == 1',
            "Pool {{ $labels.datastore }} lacks the copies of a host",
            "A further failure can block its VMs. 'fusion datastore list' shows the rebuild.",
            lasting=times.settled,
            gaps=(*pool_gaps, still_lacks_a_host),
        ),
        Alert(
            "FusionArrayOverloaded",
            AlertSeverity.WARNING,
            f"array:fusion_guest_service:ratio{{{matcher}}} < {OVERLOADED}",
            "Array {{ $labels.array }} is overloaded",
            "Guests get {{ $value | humanizePercentage }} of the IOPS that they demand, and boot "
            "and work more slowly. Start fewer VMs at once, limit the busiest volumes, or use "
            "another array.",
            lasting=times.settled,
        ),
        Alert(
            "FusionGuestClusterDown",
            AlertSeverity.CRITICAL,
            "sum by (datacenter, guest_cluster)"
            f' (fusion_guest_cluster_members{{{matcher},state=~"active|unknown"}}) == 0'
            f" unless on (guest_cluster) fusion_guest_cluster_forming{{{matcher}}} == 1",
            "Guest cluster {{ $labels.guest_cluster }} has no active member",
            "Its clients get no answers. 'fusion guest-cluster list' has the roles of its members.",
            lasting=times.settled,
            gaps=(past.without_vrm, still_inactive),
        ),
        Alert(
            "FusionGuestClusterNoWrites",
            AlertSeverity.CRITICAL,
            "max by (datacenter, guest_cluster)"
            f" (fusion_guest_cluster_no_writes{{{matcher}}}) == 1",
            "Guest cluster {{ $labels.guest_cluster }} accepts no writes",
            "Its volume or its datastore is full, or its array does not answer. 'fusion alarm "
            "list' has the reason.",
            lasting=times.settled,
        ),
    )
