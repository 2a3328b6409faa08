"""Hosts of datastores, datastores of volumes, and VMs that their disks bind to a host."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from cluster.files.importers.inventory import Datastore, ImportedInventory, Vm
from fusion.base.names import format_names
from fusion.settings.unknowns import UnknownKind


def assume_hosts(inventory: ImportedInventory) -> None:
    """Infer the hosts of pools and local datastores from their VMs, if the export names none."""
    for datastore, vms in inventory.vms_by_datastore().items():
        if datastore.names_hosts:
            continue
        if datastore.has_one_host:
            hosts = list({vm.host for vm in vms if vm.host is not None})
            datastore.hosts = hosts if len(hosts) == 1 else []
        elif datastore.product is not None:
            clusters = {vm.cluster for vm in vms} or set(inventory.clusters)
            hosts = [host for host in inventory.hosts if host.cluster in clusters]
            if vms or (len(clusters) == 1 and datastore.stated_hosts in (0, len(hosts))):
                datastore.hosts = hosts
                inventory.assume_of(datastore, "pools span all hosts in their VMs' clusters")
                if 0 < datastore.stated_hosts < len(hosts):
                    datastore.lacks("hosts without disks")


def place_volumes(inventory: ImportedInventory) -> None:
    """Give a datastore to volumes without one: one on their VM's host, or else one of their own.

    An assumed array would hide that they fail with hosts.
    """
    unnamed = Datastore("unnamed", unknown={UnknownKind.TYPE})
    all_local = all(each.is_local for each in inventory.datastores)
    on_hosts = [each for each in inventory.datastores if each.product or all_local]
    on_hosts.sort(key=lambda each: -each.capacity_bytes)
    for vm in inventory.vms:
        if all(volume.datastore for volume in vm.volumes):
            continue
        found = next((each for each in on_hosts if vm.host in each.hosts), unnamed)
        vm.volumes = tuple(replace(it, datastore=it.datastore or found) for it in vm.volumes)
        if found is unnamed:
            unnamed.remarks = ["assumed, for volumes whose datastore isn't in the export"]
        else:
            inventory.assume_of(
                vm, "volumes with no known datastore are on their VM's host's datastore"
            )
            vm.unknown.add(UnknownKind.DATASTORE)
    inventory.datastores += [unnamed] if unnamed.remarks else []


def leave_out_unreached(inventory: ImportedInventory) -> None:
    """Leave out datastores on hosts of which the file has neither a host nor a volume."""
    unreached = [
        datastore
        for datastore, vms in inventory.vms_by_datastore().items()
        if (datastore.is_local or datastore.product) and not (datastore.hosts or vms)
    ]
    if unreached:
        inventory.datastores = [each for each in inventory.datastores if each not in unreached]
        names = format_names([each.name for each in unreached], 3)
        inventory.omitted.append(f"datastores with no volumes and no known host ({names})")


def bind_vms(inventory: ImportedInventory) -> None:
    """Bind VMs to the only host that reaches one of their disks.

    A local datastore whose VMs are elsewhere goes to an array, or they could not start.
    """
    for vm in inventory.vms:
        _follow_disks(vm)
    for datastore, vms in inventory.vms_by_datastore().items():
        if not datastore.has_one_host:
            continue
        for vm in vms:
            if vm.host is not None and (vm.host in datastore.hosts or not datastore.names_hosts):
                vm.is_pinned = not vm.belongs_to_host
        if datastore.is_local and (lack := _why_not_local(datastore, vms)):
            datastore.move_to_array(lack)
    for vm in inventory.vms:
        vm.remarks += ["has a disk that only its host can reach"] if vm.stays_on_host else []


def _follow_disks(vm: Vm) -> None:
    """Give a VM the host of its local disks, unless it is known to run on another."""
    hosts = {host for datastore in vm.datastores if datastore.is_local for host in datastore.hosts}
    if len(hosts) == 1 and (vm.host is None or not vm.start):
        (host,) = hosts
        if host is not vm.host and host.cluster is vm.cluster:
            vm.host = host
            vm.remarks.append("not on the same host as its disk in the export")


def _why_not_local(datastore: Datastore, vms: Sequence[Vm]) -> str:
    if not datastore.hosts:
        return "local disks of an unknown host"
    if any(vm.host not in datastore.hosts for vm in vms):
        return "local disks with VMs of other hosts"
    return ""
