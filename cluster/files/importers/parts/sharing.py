"""Parts that the chosen clusters share with others. Each rule belongs to one cluster alone."""

from __future__ import annotations

from collections.abc import Iterable, Sequence, Set
from dataclasses import replace

from cluster.files.importers.inventory import (
    Cluster,
    Datastore,
    Host,
    ImportedInventory,
    Vm,
    counted,
)
from cluster.files.importers.services import numbered_groups
from cluster.files.importers.storage.space import allocated_bytes
from fusion.settings.unknowns import UnknownKind
from fusion.units import MIB, format_count, format_size


def state_shared(
    inventory: ImportedInventory, chosen: Set[Cluster], datastores: Sequence[Datastore]
) -> None:
    """Mark and state what is shared, while ``inventory`` still has all clusters.

    The ``datastores`` are those of the ``chosen`` ones.
    """
    for pool in (each for each in datastores if each.product):
        if others := _other_clusters(pool.hosts, chosen):
            inventory.shared.append(
                f"pool {pool.name} has disks in {counted(others)}, whose hosts are imported "
                "without their VMs"
            )
    _share_managers(inventory, chosen)
    _share_services(inventory, chosen)
    _share_space(inventory, chosen, datastores)


def _other_clusters(members: Iterable[Host | Vm], chosen: Set[Cluster]) -> list[Cluster]:
    return list(dict.fromkeys(each.cluster for each in members if each.cluster not in chosen))


def _share_space(
    inventory: ImportedInventory, chosen: Set[Cluster], datastores: Sequence[Datastore]
) -> None:
    vms_on = inventory.vms_by_datastore()
    allocated = allocated_bytes(inventory)
    others = [vm for vm in inventory.vms if vm.cluster not in chosen]
    allocated_by_others = allocated_bytes(replace(inventory, vms=others))
    for datastore in datastores:
        vms = [vm for vm in vms_on[datastore] if vm.cluster not in chosen]
        if not vms:
            continue
        datastore.unknown.add(UnknownKind.SHARED_DATASTORES)
        # The used space of an export includes these VMs, but not every export has it.
        datastore.used_bytes = max(datastore.used_bytes or 0, allocated[datastore])
        data_bytes = datastore.used_bytes - allocated[datastore]
        share = _foreign_share(datastore, vms_on[datastore], chosen)
        foreign_mib = round((allocated_by_others[datastore] + share * data_bytes) / MIB)
        datastore.foreign_bytes = foreign_mib * MIB
        inventory.shared.append(
            f"datastore {datastore.name} also holds {format_count(len(vms), 'VM')} from "
            f"{counted(_other_clusters(vms, chosen))}, using about "
            f"{format_size(datastore.foreign_bytes)}"
        )


def _foreign_share(datastore: Datastore, vms: Sequence[Vm], chosen: Set[Cluster]) -> float:
    """Return the share of other clusters in the data of ``datastore``, as studies divide it: by
    the sizes of thin volumes, or else of thick ones.
    """
    volumes = [(vm, it) for vm in vms for it in vm.volumes if it.datastore is datastore]
    with_data = [(vm, it) for vm, it in volumes if it.thin] or volumes
    foreign_bytes = sum(it.size_bytes for vm, it in with_data if vm.cluster not in chosen)
    return foreign_bytes / sum(it.size_bytes for _, it in with_data)


def _share_managers(inventory: ImportedInventory, chosen: Set[Cluster]) -> None:
    for manager in inventory.managers:
        for vm in (each for each in manager.vms if each.start):
            taken = f"VM {vm.name}, assumed to be {manager.title}"
            if vm.cluster in chosen and not manager.clusters <= chosen:
                if manager.platform == "vsphere":
                    vm.unknown.add(UnknownKind.SHARED_VCENTER)
                inventory.shared.append(f"{taken}, also manages other clusters")
            elif vm.cluster not in chosen and not manager.clusters.isdisjoint(chosen):
                inventory.shared.append(f"{taken}, runs in cluster {vm.cluster.name}")


def _share_services(inventory: ImportedInventory, chosen: Set[Cluster]) -> None:
    workloads = [vm for vm in inventory.vms if not vm.belongs_to_host]
    divided = [it for it in numbered_groups(workloads).values() if _other_clusters(it, chosen)]
    own = [vm for group in divided for vm in group if vm.cluster in chosen]
    for vm in own:
        vm.unknown.add(UnknownKind.SHARED_SERVICES)
    if own:
        inventory.shared.append(
            f"{counted(own)} may form services with VMs in other clusters whose names differ only "
            "by a number"
        )
