"""Schema of the facts that an import could not know."""

from __future__ import annotations

from typing import Annotated

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.readers import Before, Limits
from cluster.files.datacenter.schema.values import Name, NameInAnyScript, UsedSpace, Whole, listed

Names = Annotated[list[Name], Before(listed)]
Vms = Annotated[list[NameInAnyScript], Before(listed)]


def _cleared(value: object) -> object:
    """Accept ``[]`` for a mapping too: unlike ``{}``, it replaces the names of a base."""
    return {} if value == [] else value


_CLEARABLE = Before(_cleared, Annotated[list[Name], Limits(0, 0)])


class Unknowns(Entry):
    rack: Names = []
    """Assumed racks. Applies to any of their hosts that don't have a `rack` key."""
    array: Names = []
    """Assumed arrays. Applies to the datastores that are still on them."""
    type: Names = []
    """Array datastores that may actually be on host disks. If `array` is set, applies only while
    they are on one of those arrays."""
    vsan: Names = []
    """Pools that are assumed to be vSAN, based on their hosts' hardware."""
    replication: Names = []
    """Local datastores whose VMs may have ZFS replicas on other hosts."""
    other_clusters: Names = []
    """Clusters in the export that weren't imported."""
    cluster_vms: Names = []
    """Clusters that were imported without their VMs, because a pool needs their hosts."""
    shared_datastores: Annotated[dict[Name, UsedSpace], _CLEARABLE] = {}
    """Datastores that also hold volumes from clusters that weren't imported, each with the part of
    `used` that those volumes take up. Studies don't count that part as data of this file's VMs."""
    shared_vcenter: Vms = []
    """vCenter VMs that also manage clusters that weren't imported."""
    shared_services: Vms = []
    """VMs with names similar to VMs in clusters that weren't imported. Applies once the file has
    `services`."""
    datastore: Annotated[dict[Name, Vms], _CLEARABLE] = {}
    """Datastores, each with the VMs whose disks are assumed to be on it. Applies while a VM has a
    volume there."""
    capacity: Names = []
    """Datastores whose size is assumed."""
    copies: Annotated[dict[Name, Whole], _CLEARABLE] = {}
    """Pools, each with its assumed number of copies. Applies until you change that number."""
    preferred_host: Names = []
    """Hosts assumed to be the preferred host of a two-host vSAN. Applies while they come first in
    their pool's `hosts`."""
    ha: Names = []
    """Clusters where HA is assumed to be enabled. Applies until you set their `ha` key."""
    no_ha: Names = []
    """Clusters where HA is assumed to be disabled. Applies until you enable it."""
    storage_fault: Names = []
    """Clusters whose VMs are assumed to wait for lost storage. Applies until you set their
    `storage_fault` key."""
    manager: Vms = []
    """VMs that may be running vCenter or the VRM. Applies until you set `vrm.vms`."""
    qdevice: Names = []
    """Clusters that may have a QDevice. Applies until you set `arbiter` in their `quorum`."""
    autostart: Vms = []
    """VMs without HA that may have `onboot` set. Applies until you give them `autostart` or HA."""
    initial_host: Vms = []
    """VMs whose actual host isn't in the export."""
    containers: Vms = []
    """Another way to set `container: true` on these VMs."""
    mhz: Annotated[dict[Name, Whole], _CLEARABLE] = {}
    """Hosts, each with its assumed core speed. Applies until you change that speed."""
    memory_used: Names = []
    """Clusters where `memory_used` is estimated for running VMs."""
    host_memory: Annotated[dict[Name, UsedSpace], _CLEARABLE] = {}
    """Hosts, each with the memory it used on top of the VMs in this file. Applies until you give
    its `dom0` memory."""
