"""Witness hosts of vSANs, which vote and run no VMs."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from cluster.files.importers.inventory import Host, ImportedInventory
from cluster.files.importers.storage_products import VSAN
from fusion.base.names import format_names


def needs_witness(hosts: Sequence[Host]) -> bool:
    """Return whether the hosts of a vSAN are two, or in two sites."""
    return len(hosts) == 2 or len({host.fault_domain or host for host in hosts}) == 2


def leave_out_witnesses(inventory: ImportedInventory) -> None:
    """Leave out witnesses, since studies would call such an empty host unnecessary."""
    sizes = Counter(host.cluster for host in inventory.hosts)
    busy = {vm.cluster for vm in inventory.vms}
    idle = [it for it in inventory.hosts if sizes[it.cluster] == 1 and it.cluster not in busy]
    pools = [
        each
        for each in inventory.datastores
        if each.product is VSAN and needs_witness([it for it in each.hosts if it not in idle])
    ]
    are_pairs = all(sum(it not in idle for it in each.hosts) == 2 for each in pools)
    its_vote = (
        "; its vote goes to the emulated witness (arbiter)"
        if are_pairs
        else ", which the vSAN needs for quorum"
    )
    for host in idle if pools else ():
        is_named = "witness" in f"{host.name} {host.cluster.name} {host.fault_domain}".casefold()
        if not (is_named or host.is_virtual or any(host in each.hosts for each in pools)):
            continue
        inventory.hosts.remove(host)
        inventory.clusters.remove(host.cluster)
        inventory.omitted.append(f"host {host.name}, assumed to be a vSAN witness{its_vote}")
        for datastore in inventory.datastores:
            if host in datastore.hosts:
                datastore.hosts.remove(host)
                datastore.stated_hosts -= datastore.stated_hosts > 1
    if pools and idle and all(host in inventory.hosts for host in idle):
        inventory.warnings.append(
            f"{format_names([host.name for host in idle], 3)} may be a vSAN witness; if so, the "
            "vSAN needs it for quorum, even if a study shows it as unused"
        )
