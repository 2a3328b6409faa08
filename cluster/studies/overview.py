"""Overview of a datacenter file: its clusters, datastores, and the data that were assumed."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import asdict, dataclass
from math import isfinite
from typing import Any

from cluster.datacenter_file.expansion.storage_expansion import array, volumes
from cluster.datacenter_file.loader import CheckedFile
from fusion.spec import VolumeSpec
from fusion.storage.datastores import DatastoreUse, planned_use
from fusion.studies.estate import Estate
from fusion.studies.filling import Share
from fusion.studies.overview import ClusterOverview, overview


@dataclass(frozen=True, slots=True)
class Overview:
    """Clusters and datastores of an estate, the fullest of each first."""

    clusters: Sequence[ClusterOverview]
    datastores: Sequence[DatastoreUse]

    def document(self) -> dict[str, Any]:
        """Return the overview for JSON documents."""
        return {
            "clusters": [_cluster(each) for each in self.clusters],
            "datastores": [asdict(each) for each in self.datastores],
        }


def overview_of(checked: CheckedFile, estate: Estate, until_s: float) -> Overview:
    """Return the overview of a file, whose ``estate`` this is, right after its launch."""
    return Overview(overview(estate, until_s), _datastores(checked))


def _datastores(checked: CheckedFile) -> Sequence[DatastoreUse]:
    """Return the use of datastores by the volumes of all VMs, also of those that do not start."""
    storage = checked.file.storage
    stores = [store for entry in storage.arrays for store in array(entry, storage).datastores]
    return planned_use(stores, _volumes(checked))


def _volumes(checked: CheckedFile) -> Iterator[tuple[int, VolumeSpec]]:
    """Yield the volumes of each group of VMs, with the number of its VMs."""
    for plan in checked.vms:
        vms = sum(not created_s for created_s in plan.created_s)
        if len(plan.created_s) == 1:  # the same time for all
            vms *= len(plan.names)
        for disk in volumes(plan.group.volumes, checked.file.storage):
            yield vms, disk


def _cluster(found: ClusterOverview) -> dict[str, Any]:
    shares = {"first": found.first, "fullest_host": found.fullest_host, "loss": found.loss}
    return {
        **asdict(found),
        "vcpus_per_core": found.vcpus_per_core,
        **{name: _share(each) for name, each in shares.items()},
    }


def _share(found: Share) -> dict[str, Any]:
    """Return a share, whose number is None where nothing is left."""
    return {**asdict(found), "share": found.share if isfinite(found.share) else None}
