"""Removal of the clusters that were not chosen."""

from __future__ import annotations

from collections.abc import Mapping, Set

from cluster.files.importers.inventory import Cluster, Entry, ImportedInventory, counted
from cluster.files.importers.parts.sharing import state_shared
from fusion.errors import InvalidInput
from fusion.settings.unknowns import UnknownKind


def keep_clusters(inventory: ImportedInventory, chosen: Set[Cluster]) -> None:
    """Remove what the ``chosen`` clusters do not need, and state what they share with it.

    Raises ``InvalidInput`` if nothing would be left.
    """
    others = [each for each in inventory.clusters if each not in chosen]
    if not others:
        return
    if len(others) == len(inventory.clusters):
        raise InvalidInput(
            "--cluster: that cluster only contains a vSAN witness; choose another cluster"
        )
    datastores = [
        datastore
        for datastore, vms in inventory.vms_by_datastore().items()
        if any(vm.cluster in chosen for vm in vms)
        or any(host.cluster in chosen for host in datastore.hosts)
    ]
    state_shared(inventory, chosen, datastores)
    # With fewer hosts, a pool would have less room and tolerate fewer failures than the real one.
    kept = {*chosen, *(host.cluster for it in datastores if it.product for host in it.hosts)}
    for cluster in others:
        cluster.rules = []
        cluster.unknown = {
            UnknownKind.CLUSTER_VMS if cluster in kept else UnknownKind.OTHER_CLUSTERS
        }
    inventory.other_clusters = [each for each in others if each not in kept]
    inventory.clusters = [each for each in inventory.clusters if each in kept]
    inventory.hosts = [each for each in inventory.hosts if each.cluster in kept]
    inventory.vms = [each for each in inventory.vms if each.cluster in chosen]
    inventory.datastores = datastores
    if inventory.other_clusters:
        inventory.omitted.append(f"{counted(inventory.other_clusters)}, because of --cluster")
    entries: set[Entry] = {*inventory.clusters, *inventory.hosts, *inventory.vms, *datastores}
    inventory.left_out = _only(entries, inventory.left_out)
    inventory.assumed_of = _only(entries, inventory.assumed_of)


def _only(kept: Set[Entry], by_sentence: Mapping[str, list[Entry]]) -> dict[str, list[Entry]]:
    found = {text: [it for it in entries if it in kept] for text, entries in by_sentence.items()}
    return {text: entries for text, entries in found.items() if entries}


def remaining_names(
    renamed: Mapping[str, Mapping[str, str]], inventory: ImportedInventory
) -> dict[str, dict[str, str]]:
    """Return those of the changed names that ``inventory`` still has."""
    present = {
        "clusters": {each.name for each in inventory.clusters},
        "hosts": {each.name for each in inventory.hosts},
        "vms": {each.name for each in inventory.vms},
        "datastores": {each.name for each in inventory.datastores},
        "racks": {each.rack for each in inventory.hosts},
        "networks": {network for vm in inventory.vms for network in vm.networks},
    }
    found = {
        key: {old: new for old, new in names.items() if new in present[key]}
        for key, names in renamed.items()
    }
    return {key: names for key, names in found.items() if names}
