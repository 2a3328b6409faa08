"""Overview of a datacenter file: how full its clusters and datastores are right after the launch.

``fusion.studies.overview`` computes the figures of each cluster from the *estate*, which is the
hosts and VMs of the file as columns. This module adds the parts that need the file itself:
datastores, custom placement policies, and VMs that can run on one host only.

Local volumes bind a VM to their host. If the volumes are replicated to other hosts, HA may be able
to restart the VM from such a *copy*, so its cluster may tolerate a host failure after all.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from dataclasses import asdict, dataclass
from math import isfinite
from typing import Any

from cluster.files.datacenter.loader import CheckedFile
from cluster.studies.file_datastores import volumes_of_file
from cluster.studies.overview_copies import with_copies
from cluster.studies.policies import stopping
from fusion.policy.placement import PlacementPolicy
from fusion.policy.planned_copies import PlannedCopies
from fusion.policy.swap_room import with_swap_files
from fusion.storage.datastores import DatastoreUse
from fusion.studies.estate import Estate
from fusion.studies.filling import Share
from fusion.studies.overview import ClusterOverview, overview
from fusion.unknowns.uncounted_memory import MeasuredRoom, uncounted_by_host


@dataclass(frozen=True, slots=True)
class Overview:
    """Clusters and datastores of a file, with the details that the text about them needs."""

    #: The fullest cluster is first.
    clusters: Sequence[ClusterOverview]
    #: The fullest datastore is first.
    datastores: Sequence[DatastoreUse]
    #: Number of VMs that can run on one host only, by cluster: they are pinned to the host, or have
    #: local volumes there and cannot restart from a copy.
    pinned: Mapping[str, int]
    #: Used space beside thick volumes and swap files, by datastore; only of those that have some.
    other_bytes: Mapping[str, int]
    #: Names of the clusters in which some of the ``pinned`` VMs have local volumes.
    with_local_volumes: Collection[str]
    #: Clusters that survive a host failure in the model, but not by what their hosts really use.
    doubted: Mapping[str, str]

    def document(self) -> dict[str, Any]:
        """Return the overview for JSON documents."""
        return {
            "clusters": [_cluster_document(each) for each in self.clusters],
            "datastores": [asdict(each) for each in self.datastores],
        }


def overview_of(checked: CheckedFile, estate: Estate, until_s: float) -> Overview:
    """Return the overview of a file right after its launch.

    ``estate`` is that of the same file. The CPU demand of VMs is taken from the launch until
    ``until_s``.
    """
    datastores = with_swap_files(volumes_of_file(checked, estate.arrays), estate.swap_bytes)
    stores = (store for array in estate.arrays for store in array.datastores)
    other_bytes = {store.name: store.other_bytes for store in stores if store.other_bytes}
    if other_bytes:
        # The order so far is by provisioned size alone, but other data can fill a datastore too.
        datastores.sort(key=lambda each: -max(each.overcommit, each.allocated))
    policies = _custom_policies(checked, estate)
    clusters = overview(estate, until_s, policies)
    restartable_from_copy: Collection[str] = ()  # names of VMs
    if any(local.replication for local in checked.file.storage.local):
        datacenter = checked.expand()
        restartable_from_copy = PlannedCopies(datacenter).restart_requests
        # ``overview`` ignores copies, so the tolerance of a host failure is judged again.
        clusters = with_copies(clusters, datacenter, restartable_from_copy, policies)
    pinned = Counter[str]()
    with_local_volumes = set[str]()
    for plan in checked.vms:  # one for each group of VMs
        # A VM that is a part of its host is not meant to restart elsewhere.
        is_workload = plan.group.start and not plan.group.belongs_to_host
        has_local_volumes = bool(plan.disk_hosts)
        is_bound = is_workload and (plan.group.pinned_to or has_local_volumes)
        if is_bound and (count := sum(name not in restartable_from_copy for name in plan.names)):
            pinned[plan.cluster] += count
            if has_local_volumes:
                with_local_volumes.add(plan.cluster)
    doubted = _doubted(checked, estate, clusters)
    return Overview(clusters, datastores, pinned, other_bytes, with_local_volumes, doubted)


def _doubted(
    checked: CheckedFile, estate: Estate, clusters: Sequence[ClusterOverview]
) -> Mapping[str, str]:
    if not uncounted_by_host(estate.unknowns):
        return {}
    room = MeasuredRoom(checked.expand())
    surviving = {cluster.name for cluster in clusters if cluster.survives}
    return room.shortages_after_a_failure(room.with_uncounted & surviving)


def _custom_policies(checked: CheckedFile, estate: Estate) -> Mapping[str, PlacementPolicy]:
    """Load the placement policies of users, by cluster. A broken policy ends the study."""
    if not any(cluster.policy for cluster in estate.clusters):
        return {}
    from cluster.runtime.policies import loading  # few studies need it

    return stopping(loading.made(loading.sources(checked.expand())))


def _cluster_document(cluster: ClusterOverview) -> dict[str, Any]:
    """Return a cluster for JSON, with its fields of the type ``Share`` made safe for that."""
    shares = {"first": cluster.first, "fullest_host": cluster.fullest_host, "loss": cluster.loss}
    return {
        **asdict(cluster),
        "vcpus_per_core": cluster.vcpus_per_core,
        **{name: _share_document(each) for name, each in shares.items()},
    }


def _share_document(taken: Share) -> dict[str, Any]:
    """Return the share of a resource that VMs take, for JSON.

    The share is infinite if there is no capacity at all. JSON has no infinity, so it gets ``None``.
    """
    return {**asdict(taken), "share": taken.share if isfinite(taken.share) else None}
