"""Adjustments without which the datacenter file of an inventory would be refused."""

from __future__ import annotations

from cluster.files.importers.host_memory import state_host_memory
from cluster.files.importers.host_vms import mark_host_vms
from cluster.files.importers.inventory import Cluster, Host, ImportedInventory, Vm, Volume
from cluster.files.importers.memory import fit_memory
from cluster.files.importers.storage.pools import fit_pools
from cluster.files.importers.storage.reach import (
    assume_hosts,
    bind_vms,
    leave_out_unreached,
    place_volumes,
)
from cluster.files.importers.storage.space import fit_space
from cluster.files.importers.storage.untyped import recognise_vsans
from cluster.files.importers.storage.witnesses import leave_out_witnesses
from fusion.base.plausible import GUEST_MEMORY
from fusion.settings.unknowns import UnknownKind
from fusion.units import format_count, format_size

#: Volumes of one VM that the datacenter file allows.
_MOST_VOLUMES = 64
_LEAST_VOLUME_BYTES = 1 << 20
_LEAST_MEMORY_BYTES = int(GUEST_MEMORY.least)


def fit(inventory: ImportedInventory) -> None:
    """Decide where datastores are, and adjust VMs that fit on no host and datastores that are too
    small; remarks name each.
    """
    _fit_storage(inventory)
    largest: dict[Cluster, Host] = {}
    rooms: dict[Cluster, set[tuple[int, int]]] = {}
    for host in inventory.hosts:
        rooms.setdefault(host.cluster, set()).add((host.all_cores, host.memory_bytes))
        other = largest.setdefault(host.cluster, host)
        if (host.all_cores, host.memory_bytes) > (other.all_cores, other.memory_bytes):
            largest[host.cluster] = host
    for vm in inventory.vms:
        if vm.host is not None and (vm.is_pinned or vm.belongs_to_host):
            _shrink(vm, vm.host)
        elif not any(
            vm.vcpus <= cores and vm.memory_bytes <= memory for cores, memory in rooms[vm.cluster]
        ):
            _shrink(vm, largest[vm.cluster])
        if vm.memory_bytes < _LEAST_MEMORY_BYTES:
            vm.remarks.append(f"{format_size(vm.memory_bytes)} of memory in the export")
            vm.memory_bytes = _LEAST_MEMORY_BYTES
        _fit_cpu(vm)
    fit_memory(inventory)
    fit_space(inventory)
    for datastore in inventory.datastores:
        if datastore.is_on_array and not datastore.array:
            datastore.unknown.add(UnknownKind.ARRAY)


def assume_defaults(inventory: ImportedInventory) -> None:
    """State the defaults that apply, once it is certain which entries the file will have."""
    state_host_memory(inventory)
    _assume_places(inventory)
    unknown = sum(vm.start and vm.percent is None for vm in inventory.vms)
    if unknown:
        inventory.assume(
            "vms",
            "running VMs without a workload get the default 10 % load "
            f"({format_count(unknown, 'VM')})",
        )


def _fit_storage(inventory: ImportedInventory) -> None:
    for vm in inventory.vms:
        _fit_volumes(vm)
    recognise_vsans(inventory)
    assume_hosts(inventory)
    leave_out_witnesses(inventory)
    mark_host_vms(inventory)
    place_volumes(inventory)
    leave_out_unreached(inventory)
    bind_vms(inventory)
    fit_pools(inventory)


def _assume_places(inventory: ImportedInventory) -> None:
    """State what a table of racks and arrays would add."""
    if not all(host.rack for host in inventory.hosts):
        inventory.assume(
            "hosts",
            "hosts with no known rack share one rack, so a rack failure takes them all down; use "
            "--table to assign racks",
        )
    if any(each.lacks_type for each in inventory.datastores):
        inventory.assume(
            "storage",
            "datastores with no known type survive host failures; if they are on host disks, "
            "define them in storage.pools",
        )
    if any(UnknownKind.ARRAY in each.unknown for each in inventory.datastores):
        inventory.assume(
            "storage",
            "datastores with no known array share one array, so an array failure takes them all "
            "down; use --table to assign arrays",
        )


def _shrink(vm: Vm, host: Host) -> None:
    """Reduce a VM to the size of ``host``; more than that it could not use at a time."""
    which = "its" if vm.is_pinned else "any"
    if vm.vcpus > host.all_cores:
        vm.remarks.append(f"{vm.vcpus} vCPUs in the export, more than the cores on {which} host")
        larger = vm.vcpus / host.all_cores
        if vm.percent is not None:
            vm.percent = min(vm.percent * larger, 100.0)
        if vm.samples is not None:
            vm.samples = (vm.samples * larger).clip(max=100.0)
        vm.shares = 0
        vm.vcpus = host.all_cores
    if vm.memory_bytes > host.memory_bytes:
        size = format_size(vm.memory_bytes)
        vm.remarks.append(f"{size} of memory in the export, more than {which} host has")
        vm.memory_bytes = host.memory_bytes


def _fit_cpu(vm: Vm) -> None:
    """Bring reservation and limit to values that the VM can use."""
    most_mhz = vm.vcpus * vm.mhz
    if not 10 <= vm.limit_mhz < most_mhz:
        vm.limit_mhz = 0
    vm.reservation_mhz = min(vm.reservation_mhz, vm.limit_mhz or most_mhz)
    if vm.reservation_mhz < 10:
        vm.reservation_mhz = 0


def _fit_volumes(vm: Vm) -> None:
    if not vm.volumes:
        vm.remarks.append("no disk in the export")
        vm.volumes = (Volume(_LEAST_VOLUME_BYTES),)
    if len(vm.volumes) > _MOST_VOLUMES:
        *kept, last = vm.volumes[:_MOST_VOLUMES]
        rest = sum(volume.size_bytes for volume in vm.volumes[_MOST_VOLUMES - 1 :])
        vm.remarks.append(
            f"{len(vm.volumes)} disks in the export; the extra ones are merged into the last volume"
        )
        vm.volumes = (*kept, Volume(rest, last.datastore, last.thin))
