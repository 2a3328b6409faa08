"""Overview of a datacenter file: how full its clusters and datastores are right after the launch.

``fusion.studies.overview`` computes the figures of each cluster from the *estate*, which is the
hosts and VMs of the file as columns. This module adds the parts that need the file itself:
datastores, custom placement policies, and the failures that each cluster tolerates.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import asdict, dataclass
from math import isfinite
from typing import Any

from cluster.files.datacenter.expansion.expansion import expand
from cluster.files.datacenter.loader import CheckedFile
from cluster.studies.policies import stopping
from fusion.policy.launch import place_launch
from fusion.policy.placement import PlacementPolicy
from fusion.spec import Datacenter
from fusion.storage.datastores import DatastoreUse
from fusion.studies.capacity.pools import datastores
from fusion.studies.demands import demands
from fusion.studies.estate import Estate
from fusion.studies.filling import Share
from fusion.studies.overview import ClusterOverview, overview
from fusion.studies.tolerance import Obstacle, Tolerance
from fusion.unknowns.uncounted_memory import MeasuredRoom, uncounted_by_host


@dataclass(frozen=True, slots=True)
class Overview:
    """Clusters and datastores of a file, with the details that the text about them needs."""

    #: The fullest cluster is first.
    clusters: Sequence[ClusterOverview]
    #: The fullest datastore is first.
    datastores: Sequence[DatastoreUse]
    #: Clusters that survive a host failure in the model, but not by what their hosts really use.
    doubted: Mapping[str, str]
    #: Racks that must not fail, by cluster; only of clusters with several racks.
    fatal_racks: Mapping[str, Mapping[str, Obstacle]]
    #: Clause on the copies of replicated volumes that find no room; empty if all do.
    missing_copies: str

    def document(self) -> dict[str, Any]:
        """Return the overview for JSON documents."""
        return {
            "clusters": [_cluster_document(each) for each in self.clusters],
            "datastores": [asdict(each) for each in self.datastores],
            "fatal_racks": [
                {"cluster": cluster, "rack": rack, "obstacle": asdict(obstacle)}
                for cluster, racks in self.fatal_racks.items()
                for rack, obstacle in racks.items()
            ],
        }


def overview_of(checked: CheckedFile, estate: Estate, until_s: float) -> Overview:
    """Return the overview of a file right after its launch.

    ``estate`` is that of the same file. The CPU demand of VMs is taken from the launch until
    ``until_s``.
    """
    # An overview is also wanted of a file that a launch would refuse for its admission control.
    return overview_of_state(expand(checked.file, checked.hosts, checked.vms), estate, until_s)


def overview_of_state(
    datacenter: Datacenter, estate: Estate, until_s: float, *, only_with_ha: bool = False
) -> Overview:
    """Return the overview of a loaded datacenter, which may come from a saved state."""
    policies = _custom_policies(datacenter)
    launch = place_launch(datacenter, policies)
    tolerance = Tolerance(
        datacenter, launch, policies, demands(estate, until_s), only_with_ha=only_with_ha
    )
    names = [cluster.name for cluster in datacenter.clusters]
    obstacles = {name: tolerance.of_hosts(name) for name in names}
    clusters = overview(estate, until_s, obstacles, policies)
    return Overview(
        clusters=clusters,
        datastores=datastores(datacenter),
        doubted=_doubted(datacenter, clusters),
        fatal_racks={
            name: racks
            for name in names
            if (racks := {rack: why for rack, why in tolerance.of_racks(name).items() if why})
        },
        missing_copies=tolerance.losses.copies.shortage,
    )


def _doubted(datacenter: Datacenter, clusters: Sequence[ClusterOverview]) -> Mapping[str, str]:
    if not uncounted_by_host(datacenter.unknowns):
        return {}
    room = MeasuredRoom(datacenter)
    surviving = {cluster.name for cluster in clusters if cluster.survives}
    return room.shortages_after_a_failure(room.with_uncounted & surviving)


def _custom_policies(datacenter: Datacenter) -> Mapping[str, PlacementPolicy]:
    """Load the placement policies of users, by cluster. A broken policy ends the study."""
    if not any(cluster.policy for cluster in datacenter.clusters):
        return {}
    from cluster.runtime.policies import loading  # few studies need it

    return stopping(loading.made(loading.sources(datacenter)))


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
