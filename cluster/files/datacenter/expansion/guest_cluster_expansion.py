"""Expansion of guest clusters and their clients."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import replace

from cluster.files.datacenter.expansion import service_expansion
from cluster.files.datacenter.expansion.storage_expansion import array_of
from cluster.files.datacenter.expansion.vm_plans import VmPlans
from cluster.files.datacenter.schema.guest_cluster_schema import GuestCluster
from cluster.files.datacenter.schema.schema import DatacenterFile
from fusion.availability.guest_clusters.spec import GuestClusterSpec, Mode, with_guest_clusters
from fusion.spec import ClientSpec, Datacenter, VolumeSpec


def add_guest_clusters(
    datacenter: Datacenter, file: DatacenterFile, added: Sequence[GuestClusterSpec]
) -> Datacenter:
    """Return ``datacenter`` with the guest clusters of ``file``, and with their clients."""
    found = {each.name: each for each in added}
    clients = (
        ClientSpec(
            name=f"{entry.name}-{entry.guest_cluster}",
            vm=entry.guest_cluster,
            every_s=entry.every,
            time_limit_s=entry.time_limit,
            size_bytes=entry.size,
            port=entry.port,
            volume=entry.guest_cluster,
            members=found[entry.guest_cluster].vms,
            together=found[entry.guest_cluster].together,
        )
        for entry in file.clients
        if entry.guest_cluster is not None
    )
    datacenter = replace(datacenter, clients=(*datacenter.clients, *clients))
    return with_guest_clusters(datacenter, added)


def members(text: str, vms: VmPlans) -> list[str]:
    """Return the VMs that ``text`` lists as services do; ``{}`` also stands for any number."""
    patterns = service_expansion.patterns(text)
    numbered = [name for pattern in patterns for name in _numbered(pattern, vms)]
    return vms.matching([*patterns, *numbered])


def _numbered(pattern: str, vms: VmPlans) -> list[str]:
    """Return the VMs that have a number in place of the only ``{}`` of ``pattern``."""
    if pattern.count("{}") != 1:
        return []
    exact = re.compile("[0-9]+".join(map(re.escape, pattern.split("{}"))))
    return [name for name in vms.matching([pattern.replace("{}", "*")]) if exact.fullmatch(name)]


def guest_cluster(entry: GuestCluster, file: DatacenterFile, vms: VmPlans) -> GuestClusterSpec:
    arrays = array_of(file.storage)
    datastore = entry.volume.datastore or next(iter(arrays))
    size_bytes, thin = entry.volume.size, entry.volume.thin
    return GuestClusterSpec(
        name=entry.name,
        vms=tuple(members(entry.vms, vms)),
        volume=VolumeSpec(datastore, arrays[datastore], size_bytes, thin, name=entry.name),
        mode=Mode(entry.mode),
        takeover_s=entry.takeover,
    )
