"""Schema of the facts that an import could not know."""

from __future__ import annotations

from typing import Annotated

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.readers import Before
from cluster.files.datacenter.schema.values import Name, NameInAnyScript, UsedSpace, listed

Names = Annotated[list[Name], Before(listed)]
Vms = Annotated[list[NameInAnyScript], Before(listed)]


class Unknowns(Entry):
    rack: Names = []
    """Racks that are assumed. This applies to those of their hosts that have no key `rack`."""
    array: Names = []
    """Arrays that are assumed. This applies to the datastores that are still on them."""
    type: Names = []
    """Datastores of arrays that may really be on the disks of hosts. If `array` is given, this
    applies only while they are on one of those arrays."""
    vsan: Names = []
    """Pools that are taken for a vSAN because of the hardware of their hosts."""
    replication: Names = []
    """Local datastores whose VMs may have ZFS replicas on other hosts."""
    other_clusters: Names = []
    """Clusters of the export that were not imported."""
    cluster_vms: Names = []
    """Clusters that were imported without their VMs, because a pool needs their hosts."""
    shared_datastores: dict[Name, UsedSpace] = {}
    """Datastores that also have volumes of clusters that were not imported, each with the part
    of its `used` that these take. Studies do not count that as data of the VMs in the file."""
    shared_vcenter: Vms = []
    """VMs with the vCenter that also manages clusters that were not imported."""
    shared_services: Vms = []
    """VMs that are named like VMs of clusters that were not imported. This applies once the file
    has `services`."""
