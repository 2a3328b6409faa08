"""VMs of an export that belong to their hosts, by the names that their products give them."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace

from cluster.files.importers.inventory import Datastore, ImportedInventory, Vm
from fusion.base.names import format_names
from fusion.storage.controllers import CONTROLLER_NAME, REPLICATOR_NAME
from fusion.units import GIB, format_count

#: Cluster agents of vSphere: ``vCLS (1)``, or ``vCLS-`` and a UUID.
_CLUSTER_AGENT = re.compile(r"vCLS($|[- ])", re.I)


def mark_host_vms(inventory: ImportedInventory) -> None:
    """Mark these VMs, once the hosts of datastores are known."""
    users = inventory.vms_by_datastore()
    shared = {datastore for datastore, vms in users.items() if _is_shared(datastore, vms)}
    local_vrm_vms = set(_local_vrm_vms(inventory))
    for vm in inventory.vms:
        if vm.host is None or not (vm in local_vrm_vms or _belongs_to_host(vm, shared)):
            continue
        vm.belongs_to_host = True
        if not vm.datastores:
            local = (it for it in users if it.is_local and vm.host in it.hosts)
            nearby = (it for it in users if any(peer.host is vm.host for peer in users[it]))
            # An assumed datastore would add an array that the estate does not have.
            home = next(local, None) or next(nearby, None)
            vm.volumes = tuple(replace(volume, datastore=home) for volume in vm.volumes)


def _local_vrm_vms(inventory: ImportedInventory) -> Iterator[Vm]:
    """Yield the VRM's VMs on local disks, where the installer of FusionCompute puts them."""
    for manager in inventory.managers:
        if manager.platform == "fusioncompute" and manager.is_certain:
            yield from (vm for vm in manager.vms if any(it.is_local for it in vm.datastores))


def _is_shared(datastore: Datastore, vms: Sequence[Vm]) -> bool:
    hosts = {*datastore.hosts, *(vm.host for vm in vms)}
    return datastore.product is not None or max(len(hosts), datastore.stated_hosts) > 1


def _belongs_to_host(vm: Vm, shared: Collection[Datastore]) -> bool:
    if CONTROLLER_NAME.match(vm.name):  # none boots from the storage that it provides
        return not vm.datastores or any(it not in shared for it in vm.datastores)
    if _CLUSTER_AGENT.match(vm.name):  # on shared storage, it migrates like any VM
        is_embedded = sum(volume.size_bytes for volume in vm.volumes) < GIB and not vm.datastores
        return is_embedded or any(it.has_one_host for it in vm.datastores)
    return bool(REPLICATOR_NAME.match(vm.name))


def host_vms(inventory: ImportedInventory) -> Iterator[str]:
    """Yield a sentence on the marked VMs. The manager's VMs have their own."""
    marked = (vm for vm in inventory.vms if vm.belongs_to_host)
    if names := [vm.name for vm in marked if vm not in inventory.manager_vms]:
        yield (
            f"belongs_to_host: {format_count(len(names), 'VM')} ({format_names(names, 2)}); "
            "controllers and agents like these stop and start with their host"
        )
