"""vSANs among the datastores without a type, where the hosts show that they have one."""

from __future__ import annotations

from cluster.files.importers.inventory import Cluster, Datastore, ImportedInventory
from cluster.files.importers.storage_products import VSAN
from fusion.settings.unknowns import UnknownKind


def recognise_vsans(inventory: ImportedInventory) -> None:
    """Give each cluster of vSAN hosts one vSAN: that of its own datastores with the most VMs."""
    vms_on = inventory.vms_by_datastore()
    settled = {host.cluster for host in inventory.hosts if not host.has_vsan}
    candidates: dict[Cluster, list[Datastore]] = {}
    for datastore, vms in vms_on.items():
        clusters = {host.cluster for host in datastore.hosts} | {vm.cluster for vm in vms}
        if datastore.product is VSAN:
            settled |= clusters
        elif datastore.lacks_type and len(clusters) == 1:
            candidates.setdefault(clusters.pop(), []).append(datastore)
    for cluster, own in candidates.items():
        likeliest = max(own, key=lambda each: (len(vms_on[each]), each.capacity_bytes))
        if cluster not in settled:
            likeliest.product = VSAN
            likeliest.unknown = {UnknownKind.VSAN}
            inventory.assume_of(
                likeliest,
                "datastores with no known type are treated as vSAN if their hosts are vSAN "
                "hardware",
            )
